using MultiDc.Client;
using MultiDc.Client.Snapshots;
using MultiDc.Linearizability;
using MultiDc.Simulation.Splits;
using MultiDc.Simulation.Transactions;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Snapshots;

/// <summary>Reads snapshots with the product's code. Each goes to the ledger, and into the history as a read-only transaction.</summary>
internal sealed class SnapshotClient
{
    private readonly SnapshotWorld world;
    private readonly int number;
    private readonly RunRandom random;
    private readonly SimulatedSource source;

    public SnapshotClient(SnapshotWorld world, int number)
    {
        this.world = world;
        this.number = number;
        random = world.Random.Branch((ulong)number);
        source = new(world, new(world, world.Replicas.Length + (number % ShardWorld.Places.Length)), random);
    }

    private long NowNanoseconds => world.Events.Now.Ticks * TimeSpan.NanosecondsPerTick;

    public async Task WorkAsync()
    {
        while (!world.Network.IsCalm)
        {
            await world.DelayAsync(random.Around(world.Plan.MeanThinkTime));
            var prefix = random.PickOf("", "k/", "k/", "k/", "k/a", "k/c", "k/d-");
            await TryReadAsync(prefix, mayPause: random.OneIn(3));
        }
    }

    /// <summary>False if the snapshot was refused.</summary>
    public async Task<bool> TryReadAsync(string prefix, bool mayPause)
    {
        var (start, begunAt) = (NowNanoseconds, world.States.Now);
        var call = new SnapshotCall(
            SplitWorld.Bytes(prefix), new() { MayPauseWrites = mayPause }, source.Timeout, world.Clock, random.NextFraction);
        KeyspaceSnapshot snapshot;
        try
        {
            snapshot = await SnapshotReader.ReadAsync(source, call, CancellationToken.None);
        }
        catch (MultiDcUnavailableException refusal) when (refusal.Reason is RejectionReason.Unavailable or RejectionReason.Overloaded)
        {
            world.Conversation.Tell($"client {number} gets no snapshot of '{prefix}': {refusal.Message}");
            world.Counts.Hit($"Snapshot{refusal.Reason}");
            return false;
        }

        world.Conversation.Tell($"client {number} has a snapshot of '{prefix}' at {snapshot.Token}");
        world.Counts.Hit(snapshot.Token.ShardCount == 2 ? "SnapshotOfParents" : "SnapshotOfChildren");
        world.States.Check(snapshot, prefix, begunAt);
        var values = snapshot.Entries.ToDictionary(static entry => Text(entry.Key), static entry => entry.Value);
        var reads = SplitClient.ListsOf(world.Stem).Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .Select(ListStep (key) => new ListRead(key, SplitClient.NumbersOf(values.GetValueOrDefault(key))));
        world.History.Add(new(number, start, NowNanoseconds, OperationResult.Ok, [.. reads]));
        return true;
    }
}
