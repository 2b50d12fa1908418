using MultiDc.Client;
using MultiDc.Client.Snapshots;
using MultiDc.Linearizability;
using MultiDc.Simulation.Splits;
using MultiDc.Simulation.Transactions;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Snapshots;

/// <summary>Reads snapshots and scans with the product's code. Each goes to its ledger, and into the history.</summary>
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
            await (random.OneIn(3) ? TryReadAsync(prefix, mayPause: random.OneIn(3)) : TryScanAsync(prefix));
        }
    }

    /// <summary>False if the snapshot was refused.</summary>
    public async Task<bool> TryReadAsync(string prefix, bool mayPause)
    {
        var (start, begunAt) = (NowNanoseconds, world.States.Now);
        KeyspaceSnapshot snapshot;
        try
        {
            snapshot = await SnapshotReader.ReadAsync(source, CallOf(prefix), new() { MayPauseWrites = mayPause }, CancellationToken.None);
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
        var reads = ListsIn(snapshot.Entries, prefix).Select(static ListStep (list) => new ListRead(list.Key, list.Value));
        world.History.Add(new(number, start, NowNanoseconds, OperationResult.Ok, [.. reads]));
        return true;
    }

    // A scan is not one instant, so each of its lists goes into the history as a read of its own.
    private async Task TryScanAsync(string prefix)
    {
        var start = NowNanoseconds;
        var call = CallOf(prefix, backwards: random.OneIn(3)) with { MemoryBytes = random.OneIn(20) ? 1 : 1 << 20 };
        var entries = new List<KeyValueEntry>();
        try
        {
            await foreach (var entry in SnapshotReader.ScanAsync(source, call, CancellationToken.None))
            {
                entries.Add(entry);
            }
        }
        catch (MultiDcUnavailableException refusal) when (refusal.Reason == RejectionReason.Unavailable)
        {
            world.Counts.Hit("ScanUnavailable");
            return;
        }

        var lists = ListsIn(entries, prefix);
        world.Conversation.Tell($"client {number} has scanned '{prefix}'");
        world.Counts.Hit("Scanned");
        world.Scans.Note(lists);
        foreach (var (key, numbers) in lists)
        {
            world.History.Add(new(number, start, NowNanoseconds, OperationResult.Ok, [new ListRead(key, numbers)]));
        }
    }

    private SnapshotCall CallOf(string prefix, bool backwards = false) => new(
        new(SplitWorld.Bytes(prefix), null, 100, default) { Backwards = backwards }, source.Timeout, world.Clock, random.NextFraction);

    private Dictionary<string, long[]> ListsIn(IEnumerable<KeyValueEntry> entries, string prefix)
    {
        var values = entries.ToDictionary(static entry => Text(entry.Key), static entry => entry.Value);
        return SplitClient.ListsOf(world.Stem).Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .ToDictionary(static key => key, key => SplitClient.NumbersOf(values.GetValueOrDefault(key)));
    }
}
