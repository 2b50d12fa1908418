using MultiDc.Client.Files;
using MultiDc.Grains;

namespace MultiDc.Client.Snapshots;

/// <summary>A change of one key.</summary>
internal sealed record ShardChange(int Shard, Revision Revision, WatchEvent Event);

/// <summary>Keeps the changes that are made during a scan, in a temporary file if they are many. Thread-safe.</summary>
internal sealed class ChangeBuffer(ScanRequest keys, long memoryBytes) : IDisposable
{
    private readonly Lock gate = new();
    private readonly List<ShardChange> recent = [];
    private SortedRuns<ShardChange>? runs;
    private long bytes;

    private Comparer<ShardChange> Order
    {
        get
        {
            var keyOrder = new KeyOrder(keys.Backwards);
            return Comparer<ShardChange>.Create((one, other) =>
                keyOrder.Compare(one.Event.Key, other.Event.Key) is not 0 and var order
                    ? order
                    : other.Revision.Value.CompareTo(one.Revision.Value));
        }
    }

    public void Add(int shard, WatchedRevision revision)
    {
        lock (gate)
        {
            // A silo of release 0.6.0 also sends the other keys of the prefix, and all values.
            foreach (var change in revision.Events.Where(change => keys.Covers(change.Key.Span)))
            {
                var kept = change.Entry is { } entry && !keys.NeedsValueOf(entry.Key.Span)
                    ? change with { Entry = entry with { Value = default } }
                    : change;
                recent.Add(new(shard, revision.Revision, kept));
                bytes += SnapshotFormats.SizeOf(kept.Key, kept.Entry);
            }

            if (bytes > memoryBytes)
            {
                runs ??= new(Order, SnapshotFormats.Changes, Path.GetTempPath());
                runs.Add(recent);
                recent.Clear();
                bytes = 0;
            }
        }
    }

    /// <summary>Returns the changes that a cut contains, in the order of the scan, and the newest of each key first.</summary>
    public IEnumerable<ShardChange> Read(WatchToken cut) =>
        (runs?.Read(recent) ?? recent.Order(Order)).Where(change => cut.Contains(change.Shard, change.Revision));

    public void Dispose() => runs?.Dispose();
}
