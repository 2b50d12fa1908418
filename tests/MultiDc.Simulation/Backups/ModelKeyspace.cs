using System.Text;
using MultiDc.Ring;

namespace MultiDc.Simulation.Backups;

/// <summary>One revision of a shard. Without changes, it is an entry such as a new leader's.</summary>
internal sealed record ModelRevision(ulong Number, TimeSpan At, IReadOnlyList<WatchEvent> Changes);

/// <summary>The shards of a keyspace between two splits, with their whole history. This is the model that restores must equal.</summary>
internal sealed class ModelKeyspace
{
    private readonly Dictionary<string, KeyValueEntry> initial;
    private readonly List<ModelRevision>[] shards;
    private readonly ulong[] forgottenUpTo;

    public ModelKeyspace(KeyspaceDescriptor descriptor, TimeSpan now, IEnumerable<KeyValueEntry> entries)
    {
        Descriptor = descriptor;
        BegunAt = now;
        initial = entries.ToDictionary(static entry => TextOf(entry.Key));
        Keys = new(initial, StringComparer.Ordinal);
        shards = [.. Enumerable.Range(0, descriptor.ShardCount).Select(_ => new List<ModelRevision> { new(First, now, []) })];
        forgottenUpTo = [.. shards.Select(_ => First)];
    }

    public KeyspaceDescriptor Descriptor { get; }

    public TimeSpan BegunAt { get; }

    public SortedDictionary<string, KeyValueEntry> Keys { get; }

    public WatchToken Position => WatchToken.OfAllShards(Descriptor.Group, shards.Select(static log => new Revision(log[^1].Number)));

    public WatchToken LastChanges => WatchToken.OfAllShards(
        Descriptor.Group, shards.Select(log => new Revision(log.FindLast(static one => one.Changes.Count > 0)?.Number ?? First)));

    private ulong First => Descriptor.FirstIndex + 1;

    public static string TextOf(ReadOnlyMemory<byte> key) => Encoding.ASCII.GetString(key.Span);

    public int ShardOf(string key) => Descriptor.ShardOf(Encoding.ASCII.GetBytes(key)).Number;

    /// <summary>Commits one revision. A null value deletes its key.</summary>
    public void Commit(int shard, TimeSpan now, IEnumerable<(string Key, ReadOnlyMemory<byte>? Value)> writes)
    {
        var revision = new Revision(shards[shard][^1].Number + 1);
        var changes = new List<WatchEvent>();
        foreach (var (key, value) in writes.DistinctBy(static write => write.Key))
        {
            var bytes = Encoding.ASCII.GetBytes(key);
            changes.Add(new(bytes, value is { } present ? new(bytes, present, revision, revision, 1) : null, null));
        }

        Append(shard, new(revision.Value, now, changes));
    }

    public void ForgetHistory()
    {
        for (var shard = 0; shard < shards.Length; shard++)
        {
            forgottenUpTo[shard] = shards[shard][^1].Number;
        }
    }

    /// <summary>The revision that a watch returns after this one. Null if there is none yet.</summary>
    /// <exception cref="Client.WatchCompactedException">It is forgotten.</exception>
    /// <exception cref="Client.MultiDcUnavailableException">The shard has never come so far.</exception>
    public ModelRevision? FindNext(int shard, Revision after)
    {
        if (after.Value > shards[shard][^1].Number)
        {
            throw new Client.MultiDcUnavailableException(RejectionReason.InvalidArgument, $"it has never reached revision {after}");
        }

        if (after.Value < forgottenUpTo[shard])
        {
            throw new Client.WatchCompactedException(new(Descriptor.Group, shard), after, new(forgottenUpTo[shard]));
        }

        return shards[shard].ElementAtOrDefault((int)(after.Value - First) + 1);
    }

    /// <summary>Null if the shards have never reached these revisions.</summary>
    public Dictionary<string, KeyValueEntry>? StateAt(WatchToken revisions)
    {
        if (!Backup.Chains.ExactCut.Reaches(Position, revisions))
        {
            return null;
        }

        var state = new Dictionary<string, KeyValueEntry>(initial);
        foreach (var shard in revisions.Shards)
        {
            foreach (var revision in shards[shard].TakeWhile(one => one.Number <= revisions.RevisionOf(shard)!.Value.Value))
            {
                Apply(revision, state);
            }
        }

        return state;
    }

    /// <summary>When the last write that these revisions contain was committed.</summary>
    public TimeSpan LastWriteIn(WatchToken revisions) =>
        WritesWhere((shard, number) => number <= revisions.RevisionOf(shard)!.Value.Value).Append(BegunAt).Max();

    /// <summary>When the first write that these revisions lack was committed. Null if they lack none.</summary>
    public TimeSpan? FirstWriteAfter(WatchToken revisions) =>
        WritesWhere((shard, number) => number > revisions.RevisionOf(shard)!.Value.Value).Min(static at => (TimeSpan?)at);

    /// <summary>What a copy of the disks would hold.</summary>
    public ModelKeyspace Copy()
    {
        var copy = new ModelKeyspace(Descriptor, BegunAt, initial.Values);
        for (var shard = 0; shard < shards.Length; shard++)
        {
            foreach (var revision in shards[shard].Skip(1))
            {
                copy.Append(shard, revision);
            }
        }

        copy.ForgetHistory();
        return copy;
    }

    private static void Apply(ModelRevision revision, IDictionary<string, KeyValueEntry> state)
    {
        foreach (var change in revision.Changes)
        {
            if (change.Entry is { } entry)
            {
                state[TextOf(change.Key)] = entry;
            }
            else
            {
                state.Remove(TextOf(change.Key));
            }
        }
    }

    private void Append(int shard, ModelRevision revision)
    {
        shards[shard].Add(revision);
        Apply(revision, Keys);
    }

    private IEnumerable<TimeSpan> WritesWhere(Func<int, ulong, bool> isWanted) => shards
        .SelectMany((log, shard) => log.Where(one => one.Changes.Count > 0 && isWanted(shard, one.Number)))
        .Select(static one => one.At);
}
