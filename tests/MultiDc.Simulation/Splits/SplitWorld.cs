using System.Text;
using MultiDc.Linearizability;
using MultiDc.Ring;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Splits;

/// <summary>
/// Two parents and four children, one for each of the letters a to d. A split that follows a cancellation has four more. The ring is an
/// atomic register, which other worlds prove of a Raft group.
/// </summary>
internal class SplitWorld : ShardWorld
{
    private const int Parents = 2;
    private const int Children = 4;

    private readonly List<KeyspaceDescriptor> groups = [];

    public SplitWorld(RunRandom random, TextWriter? log, bool splitsAgain, string stem = "")
        : base(random, log, Parents + (Children * (splitsAgain ? 2 : 1)))
    {
        Stem = stem;
        Ring = new(new(1), [], [KeyspaceDescriptor.OfRanges("kv", [Bytes($"{stem}c")], [.. Places]) with { HasTransactions = true }]);
        (Ledger, WantsCancel) = (new(this), splitsAgain || Random.OneIn(6));
        Found(Keyspace);
    }

    /// <summary>The text before the letter of a key. With a stem, a prefix can span shards, and there are keys outside it too.</summary>
    public string Stem { get; }

    public RingSnapshot Ring { get; private set; }

    public KeyspaceDescriptor Keyspace => Ring.Keyspaces[0];

    public SplitLedger Ledger { get; }

    /// <summary>What clients have done to the keys that are put and deleted.</summary>
    public List<Operation> Operations { get; } = [];

    public bool WantsCancel { get; private set; }

    public bool IsOver => Keyspace.Split is { } split ? split.Phase == SplitPhase.Retired : FirstOf(groups.Count) == ShardCount;

    public static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);

    public int ShardAt(KeyspaceDescriptor group, int number) => FirstOf(groups.FindIndex(one => one.Group == group.Group)) + number;

    public int ShardOf(KeyspaceDescriptor group, ReadOnlyMemory<byte> key) => ShardAt(group, group.ShardOf(key.Span).Number);

    /// <summary>The number of the child that a key belongs to, by its letter.</summary>
    public int ChildOf(ReadOnlyMemory<byte> key) => "bcd".Count(letter => key.Span.SequenceCompareTo(Bytes($"{Stem}{letter}")) >= 0);

    public override (KeyspaceDescriptor Group, int Number) Locate(int shard) =>
        shard < Parents ? (groups[0], shard) : (groups[1 + ((shard - Parents) / Children)], (shard - Parents) % Children);

    public override void NoteState(ShardReplica replica, LogImage? log, StateTable state) => Ledger.Note(replica, state);

    public void BeginSplit()
    {
        var children = Keyspace.WithShards(new() { SplitPoints = [Bytes($"{Stem}b"), Bytes($"{Stem}d")] }) with { FirstIndex = 1_000_000 };
        Change(ring => ring.WithSplitBegun(Keyspace, children));
        Found(Keyspace.OtherGroup!);
        _ = Random.OneIn(4) ? LagAsync(ReplicaAt(ShardAt(Keyspace.OtherGroup!, Random.Next(Children)), Random.Next(Places.Length))) : null;
    }

    public void Cancel()
    {
        if (WantsCancel && Keyspace.Split?.Phase == SplitPhase.Copying)
        {
            WantsCancel = false;
            Change(ring => ring.WithSplitPhase(Keyspace, SplitPhase.Cancelling));
        }
    }

    /// <summary>Returns the name of the step, or null if nothing has changed.</summary>
    public string? Change(Func<RingSnapshot, RingSnapshot> change)
    {
        var before = Ring.Version;
        Ring = change(Ring);
        if (Ring.Version == before)
        {
            return null;
        }

        Conversation.Tell($"RING {Keyspace.Split}");
        if (Keyspace.Split?.Phase == SplitPhase.Switched)
        {
            Ledger.NoteSwitch();
        }
        else if (Keyspace.Split is null && !IsOver)
        {
            Events.After(Random.BetweenMilliseconds(0, 500), BeginSplit);
        }

        return $"Ring{Keyspace.Split?.Phase.ToString() ?? "Cancelled"}";
    }

    private static int FirstOf(int group) => group == 0 ? 0 : Parents + ((group - 1) * Children);

    // Clients reach it, but it does not hear of the opening.
    private async Task LagAsync(ShardReplica child)
    {
        var links = Replicas.Where(one => one.Shard == child.Shard && one != child).Select(one => Network[one.Endpoint, child.Endpoint])
            .ToList();
        for (links.ForEach(static link => link.Cut()); !Network.IsCalm;)
        {
            await DelayAsync(TransactionRunPlan.Tick);
        }

        links.ForEach(static link => link.Mend());
    }

    private void Found(KeyspaceDescriptor group)
    {
        groups.Add(group);
        foreach (var shard in Replicas.Chunk(Places.Length).Skip(ShardAt(group, 0)).Take(group.ShardCount))
        {
            Array.ForEach(shard, static replica => replica.Start());
        }
    }
}
