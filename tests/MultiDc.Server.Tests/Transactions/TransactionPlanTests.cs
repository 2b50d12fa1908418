using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.StateMachine;
using MultiDc.Server.Transactions;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>A batch over several shards does what the same batch does in one.</summary>
public sealed class TransactionPlanTests
{
    private static readonly KeyspaceDescriptor Keyspace =
        KeyspaceDescriptor.OfRanges("bank", [Bytes("c"), Bytes("e")]) with { HasTransactions = true };

    private static readonly string[] Keys = ["a", "b", "c", "d", "e", "f"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Random_batches_have_the_results_and_leave_the_values_of_one_shard(int seed)
    {
        var (random, whole) = (new Random(seed), new Machine());
        Machine[] shards = [.. Enumerable.Range(0, 3).Select(static number => new Machine(Keyspace.RangeOf(number)))];
        Array.ForEach([whole, .. shards], static machine => machine.Apply(OpenSessionCommand.Instance));
        var (sequence, kinds) = (0UL, new HashSet<string>());
        for (var number = 1UL; number <= 1500; number++)
        {
            var batch = TransactionLimits.Address(Keyspace, Draw(random));
            var (plan, attempt) = (new TransactionPlan(Keyspace, batch), new AttemptId(0, 1, number));
            WriteResult[] votes =
                [.. plan.Participants.Select(shard => Write(shards[shard], new PrepareOperation(attempt, plan.PartOf(shard))))];
            var result = plan.ResultOf(Write(shards[plan.Decider], plan.Decide(attempt, votes)!));
            var isCommit = shards[plan.Decider].Open.FindDecision(attempt) is not null;
            Assert.All(plan.Participants, shard => Write(shards[shard], new FinishOperation(attempt, isCommit)));

            var told = Describe(result);
            Assert.Equal($"{number}: {Describe(Write(whole, batch))}", $"{number}: {told}");
            Assert.All(Keys, key => Assert.Equal(Describe(Entry(whole, key)), Describe(Entry(shards[ShardOf(key)], key))));
            kinds.Add(told.Split(' ')[0]);
        }

        Assert.Equal(["False", "NotAnInteger", "True"], kinds.Order());

        WriteResult Write(Machine machine, WriteOperation operation) =>
            machine.Apply(new WriteCommand(new(1), new(++sequence), operation)).Result;
    }

    [Fact]
    public void The_decider_is_the_shard_of_the_guard_or_lease_and_else_the_lowest_that_is_written()
    {
        var leased = new PutOperation(Bytes("e"), Bytes("v")) { Lease = new(5) };
        var batch = BatchOperation.Of([When.Exists("f")], [Do.Get("a"), Do.Delete("e"), Do.Delete("c")]);
        Assert.Equal(1, DeciderOf(batch));
        Assert.Equal(2, DeciderOf(batch with { Guard = new("lock", 1) }));
        Assert.Equal(2, DeciderOf(batch with { Then = batch.Then.Add(leased) }));
        var apart = TransactionLimits.Address(Keyspace, batch with { Then = [leased, leased with { Key = Bytes("a") }] });
        Assert.Contains("must be in one shard", TransactionLimits.DescribeProblem(Keyspace, apart));

        static int DeciderOf(BatchOperation batch) => new TransactionPlan(Keyspace, TransactionLimits.Address(Keyspace, batch)).Decider;
    }

    private static BatchOperation Draw(Random random)
    {
        string Key() => Keys[random.Next(Keys.Length)];
        return BatchOperation.Of(
            Enumerable.Range(0, random.Next(3)).Select(_ => random.Next(4) == 0 ? When.Absent(Key()) : When.Exists(Key())),
            Enumerable.Range(0, random.Next(1, 7)).Select(_ => random.Next(6) switch
            {
                0 => Do.Put(Key(), random.Next(4) == 0 ? "text" : "3"),
                1 => Do.Delete(Key()),
                2 => Do.Add(Key(), random.Next(9)),
                3 => Do.Max(Key(), random.Next(9)),
                _ => Do.Get(Key()),
            }));
    }

    private static int ShardOf(string key) => Keyspace.ShardOf(Bytes(key)).Number;

    private static KeyValueEntry? Entry(Machine machine, string key) =>
        Replication.PumpGroup.Take(KeyValueReader.GetAsync(machine.State, Bytes(key)));

    private static string Describe(KeyValueEntry? entry) => entry is null ? "-" : $"{entry.KeyText()}={entry.ValueText()}/{entry.Version}";

    private static string Describe(WriteResult result) => result is AppliedBatch batch
        ? $"{batch.Succeeded} {string.Join(' ', batch.Results.Select(static step => $"{step.Number}{Describe(step.Entry)}"))}"
        : $"{((Rejected)result).Reason}";
}
