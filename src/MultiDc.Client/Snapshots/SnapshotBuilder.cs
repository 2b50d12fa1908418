using MultiDc.Grains;

namespace MultiDc.Client.Snapshots;

/// <summary>
/// Combines a scan with the changes that a watch has reported since before that scan. Every page lies between the start of the watch and
/// the cut. A key that changed in that interval therefore gets its last change, and any other key was scanned correctly. Thread-safe.
/// </summary>
internal sealed class SnapshotBuilder(long maxBytes)
{
    /// <summary>What an entry or a change needs in memory besides its key and value.</summary>
    public const int OverheadBytes = 128;

    private readonly Lock gate = new();
    private readonly List<KeyValueEntry> scanned = [];
    private readonly List<(int Shard, Revision Revision, WatchEvent Event)> changes = [];
    private long bytes;

    /// <summary>Adds an entry of the scan. False if the limit is exceeded.</summary>
    public bool TryAdd(KeyValueEntry entry)
    {
        lock (gate)
        {
            scanned.Add(entry);
            bytes += OverheadBytes + entry.Key.Length + entry.Value.Length;
            return bytes <= maxBytes;
        }
    }

    /// <summary>Adds the next changes of a shard. False if the limit is exceeded.</summary>
    public bool TryAdd(int shard, IReadOnlyList<WatchedRevision> revisions)
    {
        lock (gate)
        {
            foreach (var revision in revisions)
            {
                foreach (var change in revision.Events)
                {
                    changes.Add((shard, revision.Revision, change));
                    bytes += OverheadBytes + change.Key.Length + (change.Entry?.Value.Length ?? 0);
                }
            }

            return bytes <= maxBytes;
        }
    }

    /// <summary>Returns the entries at the cut, in key order. All changes up to the cut must have been added.</summary>
    public KeyValueEntry[] Build(WatchToken cut)
    {
        lock (gate)
        {
            var order = new KeyOrder(isBackwards: false);
            var latest = new SortedDictionary<ReadOnlyMemory<byte>, KeyValueEntry?>(order);
            foreach (var (shard, revision, change) in changes)
            {
                if (revision.Value <= cut.RevisionOf(shard)?.Value)
                {
                    latest[change.Key] = change.Entry;
                }
            }

            var unchanged = scanned.Where(entry => !latest.ContainsKey(entry.Key));
            return [.. unchanged.Concat(latest.Values.OfType<KeyValueEntry>()).OrderBy(static entry => entry.Key, order)];
        }
    }
}
