using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Transactions;

/// <summary>
/// Sees the logs of all shards, and keeps the true value of each key. A client's whole write takes effect at one moment: when the first
/// replica applies its entry. What the shards store and what clients are told must agree with that.
/// </summary>
internal sealed class Ledger
{
    public const string AllOrNothing = nameof(AllOrNothing);
    public const string ConditionsHoldAtCommit = nameof(ConditionsHoldAtCommit);

    private readonly TransactionWorld world;
    private readonly int keysOfShard;

    public Ledger(TransactionWorld world)
    {
        (this.world, keysOfShard) = (world, world.Plan.ListsOfShard + world.Plan.ItemsOfShard);
        var shards = Enumerable.Range(0, TransactionRunPlan.Shards).ToArray();
        Shards = Array.ConvertAll(shards, shard => new ShardLedger(world, shard));
        Keys = [.. shards.SelectMany(shard =>
            Enumerable.Range(0, keysOfShard).Select(number => new KeyRecord(shard, number, number < world.Plan.ListsOfShard))), Lock];
        Guards = new(world);
    }

    public ShardLedger[] Shards { get; }

    public GuardLedger Guards { get; }

    /// <summary>The lock's key. It is the last of all.</summary>
    public KeyRecord Lock { get; } = new(TransactionRunPlan.Shards - 1, 0, isList: false) { Name = LockKeys.OfLock(GuardLedger.LockName) };

    /// <summary>In ascending order.</summary>
    public KeyRecord[] Keys { get; }

    public KeyRecord this[ReadOnlyMemory<byte> key] =>
        key.Length == Lock.Name.Length ? Lock : Keys[((key.Span[0] - 'a') * keysOfShard) + key.Span[1] - '0'];

    public string? DescribeOpen() =>
        Array.Find(Shards, static shard => !shard.Open.IsEmpty) is { } open ? $"shard {open.Number} still has {open.DescribeOpen()}"
        : Array.Find(Keys, static key => key.IsUnfinished) is { } lost ? $"{lost} is not finished"
        : null;

    public string? DescribeExpiring() =>
        Array.Find(Shards, static shard => shard.HasLeases) is { } late ? $"shard {late.Number} still has a lease"
        : Array.Find(Keys, static key => key.Entry is { Lease.IsNone: false }) is { } alive ? $"{alive} has not expired"
        : null;

    /// <summary>A write takes effect now, by an entry of this shard.</summary>
    public void Commit(ClientWrite write, int decider)
    {
        if (write.Values is not null)
        {
            world.Violations.Report(nameof(ExactlyOnce), $"committed twice: {write}");
        }

        if (write.Operation is BatchOperation batch)
        {
            if (batch.If.FirstOrDefault(one => this[one.Key].IsUnfinished || !one.HoldsOf(this[one.Key].Entry)) is { } broken)
            {
                world.Violations.Report(ConditionsHoldAtCommit, $"committed although {this[broken.Key]} has changed: {write}");
            }

            world.Counts.Hit(TransactionEvent.CommittedInOneShard + (batch.Keys.DistinctBy(key => this[key].Shard).Count() - 1));
        }

        write.Values = [.. write.Steps.Select(step => Run(step, write))];
        foreach (var key in write.Written.Keys)
        {
            key.IsUnfinished = key.Shard != decider;
        }

        CheckOutcome(write);
    }

    /// <summary>Compares what the client was told with the logs, after either has changed.</summary>
    public void CheckOutcome(ClientWrite write)
    {
        if (write.Told is not (null or Unknown) && ClientWrite.IsSuccess(write.Told) != write.Values is not null)
        {
            var truth = write.Values is null ? "not committed" : "committed";
            world.Violations.Report(nameof(ExactlyOnce), $"{truth}, but its client was told {write.Told}: {write}");
        }

        if (write.Told is AppliedBatch { Succeeded: true, Results: var results }
            && (results.Length != write.Steps.Count
                || write.Steps.Where((step, at) => IsWrong(step, results[at], write.Values![at])).Any()))
        {
            world.Violations.Report(AllOrNothing, $"the results {write.Told} are not those of the commit: {write}");
        }

        static bool IsWrong(WriteOperation step, StepResult result, string? value) =>
            step is GetOperation ? ValueOf(result.Entry) != value : step is AppendOperation && result.Number != value!.Length;
    }

    /// <summary>Requires that a read has returned the value at a position or a later one. Returns the first such position.</summary>
    public int CheckRead(KeyRecord key, int atLeast, KeyValueEntry? entry, string how)
    {
        var text = ValueOf(entry);
        var at = key.Values.FindIndex(atLeast, value => value.Text == text);
        if (at < 0)
        {
            world.Violations.Report(nameof(FreshReads), $"{how} of {key} returned '{text}' after it was '{key.Values[atLeast].Text}'");
        }

        return at;
    }

    private string? Run(WriteOperation step, ClientWrite write)
    {
        if (step is not (GetOperation or PutOperation or AppendOperation or DeleteOperation))
        {
            return null;
        }

        var key = this[step.Key];
        if (key.IsUnfinished)
        {
            world.Violations.Report(AllOrNothing, $"committed while another transaction is not finished with {key}: {write}");
        }

        if (step is not GetOperation)
        {
            var value = step is PutOperation put ? Text(put.Value) : step is AppendOperation more ? key.Value + Text(more.Value) : null;
            key.Values.Add((world.Events.Now, value));
            write.Written[key] = key.Latest;
        }

        if (step is PutOperation { Lease: var lease } && KeyExpiry.IsLength(lease))
        {
            key.LivesUntil = write.BegunAt + world.Plan.AtLeast(TimeSpan.FromMilliseconds(KeyExpiry.MillisecondsOf(lease)));
        }

        return key.Value;
    }
}
