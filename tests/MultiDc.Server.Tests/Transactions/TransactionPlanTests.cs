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
                [.. plan.Participants.Select(shard => Write(shards[shard], plan.PrepareOf(attempt, shard)))];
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
    public void The_decider_is_the_shard_of_the_guard_lease_or_unread_counter_and_else_the_lowest_that_is_written()
    {
        var leased = new PutOperation(Bytes("e"), Bytes("v")) { Lease = new(5) };
        var batch = BatchOperation.Of([When.Exists("f")], [Do.Get("a"), Do.Delete("e"), Do.Delete("c")]);
        Assert.Equal(1, DeciderOf(batch));
        Assert.Equal(2, DeciderOf(batch with { Guard = new("lock", 1) }));
        Assert.Equal(2, DeciderOf(batch with { Then = batch.Then.Add(leased) }));
        Assert.Equal(2, DeciderOf(batch with { Then = batch.Then.Add(Do.Add("g", 1)) }));
        Assert.Equal(1, DeciderOf(batch with { Then = batch.Then.Add(Do.Add("f", 1)) }));
        var apart = TransactionLimits.Address(Keyspace, batch with { Then = [leased, leased with { Key = Bytes("a") }] });
        Assert.Contains("must be in one shard", TransactionLimits.DescribeProblem(Keyspace, apart));

        static int DeciderOf(BatchOperation batch) => new TransactionPlan(Keyspace, TransactionLimits.Address(Keyspace, batch)).Decider;
    }

    // The guard is checked with the decision.
    [Theory]
    [InlineData("order")]
    [InlineData("shop/{order}/shipping")]
    [InlineData("multidc.semaphore/{order}/2")]
    public void A_client_lets_the_shard_of_the_lock_decide(string guard)
    {
        var hashed = new KeyspaceDescriptor("bank", 8, []) { HasTransactions = true };
        var batch = BatchOperation.Of([When.Absent("stop")], [Do.Add("log", 1), Do.Put("{order}/state", "v")]);
        Assert.Equal("{order}/state", Text(TransactionLimits.Address(hashed, batch with { Guard = new(guard, 1) }).Key));
    }

    [Fact]
    public void If_another_shard_decides_nobody_acquires_the_lock_between_the_prepare_and_its_finish()
    {
        var plan = new TransactionPlan(Keyspace, BatchOperation.Of(null, [Do.Delete("a"), Do.Delete("f")]) with { Guard = new("f", 1) });
        var (shard, attempt, sequence) = (new Machine(Keyspace.RangeOf(2)), new AttemptId(0, 1, 1), 0UL);
        var key = LockKeys.OfLock("f");
        var acquire = BatchOperation.Of([When.Absent(key)], [Do.Put(key, "next"), new FenceOperation(Bytes(key), "f")]);
        shard.Apply(OpenSessionCommand.Instance);
        Assert.True(Assert.IsType<AppliedBatch>(Write(plan.PrepareOf(attempt, 2))).Succeeded);
        Assert.Equal(KeyValueStateMachine.Held, Write(acquire));
        Write(new FinishOperation(attempt, IsCommit: true));
        Assert.IsType<AppliedBatch>(Write(acquire));
        Assert.Equal(SessionOutcome.FencingTokenStale, plan.Decide(attempt, [Write(plan.PrepareOf(attempt, 2))])!.Vote);

        WriteResult Write(WriteOperation operation) => shard.Apply(new WriteCommand(new(1), new(++sequence), operation)).Result;
    }

    [Theory]
    [InlineData(1, 8, "a shard has its maximum of 1024 open transactions")]
    [InlineData(16, 1000, "open transactions would hold more than 1048576 bytes of keys in a shard")]
    public void A_full_participant_names_its_one_limit_and_that_is_transient(int keys, int keyBytes, string detail)
    {
        var (decider, participant) = (new Machine(), new Machine());
        Array.ForEach([decider, participant], static machine => machine.Apply(OpenSessionCommand.Instance));
        var votes = participant.Apply(Enumerable.Range(1, (TransactionLimits.MaxOpenOfShard / keys) + 2).Select(Prepare));
        var vote = participant.Apply(Prepare(votes.Length)).Result;
        Assert.Equal(votes[^1].Result, vote);

        var plan = new TransactionPlan(Keyspace, BatchOperation.Of(null, [Do.Delete("a"), Do.Delete("f")]) with { Guard = new("g", 1) });
        var result = plan.ResultOf(decider.Apply(new WriteCommand(new(1), new(1), plan.Decide(new(0, 1, 1), [vote])!)).Result, vote);
        var thrown = Assert.Throws<MultiDcRejectedException>(() => result.EnsureApplied("bank"));
        Assert.Equal((RejectionReason.LimitReached, true, detail), (thrown.Reason, thrown.IsTransient, ((Rejected)result).Detail));
        Assert.False(new MultiDcRejectedException(RejectionReason.LimitReached, LimitTexts.Guards).IsTransient);

        WriteCommand Prepare(int number) => new(new(1), new((ulong)number), new PrepareOperation(
            new(0, 1, (ulong)number),
            BatchOperation.Of(null, Enumerable.Range(0, keys).Select(key => Do.Delete($"{number}/{key}".PadRight(keyBytes))))));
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
