using System.Text;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>Checks the index's invariant after every log entry, and records each grain's history for the checks of queries.</summary>
internal sealed class IndexLedger(IndexWorld world)
{
    private readonly Dictionary<int, ShadowShard> shadows = [];

    /// <summary>Counts the changes of states. A change takes effect when the first replica applies it.</summary>
    public int Moment { get; private set; }

    /// <summary>The contents of large states, by the value of their key.</summary>
    public Dictionary<string, Order> LargeStates { get; } = [];

    /// <summary>All keys that the keyspace has now.</summary>
    public SortedDictionary<string, ReadOnlyMemory<byte>> ReadAll() => new(
        Owners.SelectMany(static shard => shard.Entries)
            .ToDictionary(static entry => Encoding.UTF8.GetString(entry.Key.Span), static entry => entry.Value),
        StringComparer.Ordinal);

    private IEnumerable<ShadowShard> Owners =>
        shadows.Where(one => !world.IsDropped(one.Key) && one.Value.OwnsKeys).Select(static one => one.Value);

    public ShardSize SizeOf(int shard) => shadows.GetValueOrDefault(shard)?.Size ?? default;

    public void Note(ShardReplica replica, LogImage? log, StateTable state)
    {
        if (!shadows.TryGetValue(replica.Shard, out var shadow))
        {
            var (group, number) = world.Locate(replica.Shard);
            shadows[replica.Shard] = shadow = new(group, number, world.Grains);
        }

        while (log is not null && shadow.Applied.Value < state.Applied)
        {
            var entry = log.Entries[(int)(shadow.Applied.Value - log.StartIndex)];
            var before = shadow.Trackers;
            Apply(shadow, entry);
            if (entry.Kind == EntryKind.Command && shadow.OwnsKeys && !world.IsDropped(replica.Shard))
            {
                world.Conversation.Tell($"LOG {shadow.Id} {entry.Index}: {TransactionText.Of(KeyValueCommandCodec.Decode(entry.Payload))}");
                Check(shadow, before);
            }
        }

        if (shadow.DiffersFrom(state))
        {
            world.Violations.Report(nameof(StateAgreement), $"{replica} has other rows after entry {state.Applied} than its log gives");
        }
    }

    /// <summary>The keyspace was dropped, so all its states are gone.</summary>
    public void NoteDrop() => Array.ForEach(world.Grains, grain => grain.History.Add(new(++Moment, 0, null)));

    /// <summary>Null if an edition's copy is complete, and has exactly the entries of the current states and no mark.</summary>
    public string? DescribeInexactness(Edition edition)
    {
        if (Owners.FirstOrDefault(shard => TrackerOf(edition, shard.Trackers) is not { IsComplete: true }) is { } building)
        {
            return $"the tracker of {edition} in {building.Id} is {TrackerOf(edition, building.Trackers)?.ToString() ?? "absent"}";
        }

        var differences = ReadAll().Keys.Where(IsEntryOrMark).ToHashSet();
        differences.SymmetricExceptWith(world.Grains.Select(edition.EntryKey).OfType<string>());
        return differences.Count == 0 ? null : $"the index lacks or should not have {string.Join(", ", differences)}";

        bool IsEntryOrMark(string key) => key.StartsWith($"{edition.Prefix}e/", StringComparison.Ordinal)
            || key.StartsWith($"{edition.Prefix}m/", StringComparison.Ordinal);
    }

    private static IndexTracker? TrackerOf(Edition edition, IndexTracker[] trackers) =>
        Array.Find(trackers, tracker => tracker.Index.IndexPrefix == edition.Prefix);

    private void Apply(ShadowShard shard, LogEntry entry)
    {
        var command = entry.Kind == EntryKind.Command ? KeyValueCommandCodec.Decode(entry.Payload) : null;
        if (command is not WriteCommand { Operation: BatchOperation { Then: [PatchOperation patch, ..] } })
        {
            shard.Apply(entry);
            return;
        }

        var uncounted = shard.Size.Bytes - shard.CountedBytes;
        var result = shard.Apply(entry);
        var key = Encoding.UTF8.GetString(patch.Key.Span);

        // The batch's condition fails first if the state has changed. So a refusal means a wrong base, and costs a round trip.
        if (result is Rejected { Reason: RejectionReason.PreconditionFailed })
        {
            world.Violations.Report("PatchesFit", $"entry {entry.Index} of {shard.Id} has a patch that does not fit '{key}'");
        }

        if (shard.Size.Bytes - shard.CountedBytes != uncounted)
        {
            world.Violations.Report("WholeSizes", $"the size of {shard.Id} does not count the value that entry {entry.Index} has stored");
        }

        if (shard.Find(key) is { } stored && stored.ModifyRevision.Value == entry.Index.Value)
        {
            world.Counts.Hit("PatchApplied");
            if (Decode(stored)?.Serialize().AsSpan().SequenceEqual(stored.Value.Span[2..]) != true)
            {
                world.Violations.Report("WholeValues", $"entry {entry.Index} of {shard.Id} has stored a state that nobody wrote");
            }
        }
    }

    private void Check(ShadowShard shard, IndexTracker[] before)
    {
        foreach (var grain in shard.Grains)
        {
            var stored = shard.Find(grain.StateKey);
            var revision = stored?.ModifyRevision.Value ?? 0;
            if (revision != grain.Current.Revision)
            {
                grain.History.Add(new(++Moment, revision, stored is null ? null : Decode(stored)));
                world.Digest.Add(DigestTag.Applied, revision);
            }
        }

        foreach (var edition in world.Application.Editions)
        {
            Check(shard, edition, TrackerOf(edition, before));
        }
    }

    private void Check(ShadowShard shard, Edition edition, IndexTracker? before)
    {
        var tracker = TrackerOf(edition, shard.Trackers);
        if (tracker != before)
        {
            var change = DescribeChange(before, tracker);
            world.Counts.Hit(change);
            world.Conversation.Tell($"{change} for {edition} in {shard.Id}");
        }

        if (tracker is { IsComplete: true } && Array.Find(shard.Grains, grain => !HasEntryOrMark(shard, edition, grain)) is { } missing)
        {
            world.Violations.Report(
                "EntryOrMark",
                $"after entry {shard.Applied} of {shard.Id}, {missing} is '{missing.Current}' and has neither for {edition}");
        }
    }

    private static string DescribeChange(IndexTracker? before, IndexTracker? after) => (before, after) switch
    {
        (null, _) => "TrackerInstalled",
        (_, null) => "TrackerRemoved",
        (_, { IsComplete: true }) => "TrackerCompleted",
        ({ IsComplete: true }, _) => "TrackerReset",
        _ => "TrackerResetDuringBuild",
    };

    private static bool HasEntryOrMark(ShadowShard shard, Edition edition, StoredGrain grain)
    {
        if (shard.Find(edition.MarkKey(grain)) is not null)
        {
            return true;
        }

        return edition.EntryKey(grain) is { } entry ? shard.Find(entry) is not null : !grain.Current.IsUnreadable;
    }

    private Order? Decode(KeyValueEntry state) => state.Value.Span is [(byte)'1', (byte)':', >= (byte)'0' and <= (byte)'9', ..]
        ? Order.Parse(state.Value[2..])
        : LargeStates.GetValueOrDefault(Encoding.UTF8.GetString(state.Value.Span));
}
