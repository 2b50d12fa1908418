using System.Collections.Concurrent;

namespace MultiDc.Storage;

/// <summary>The backlogs of all slots that have one, open or not. After the store's start, only the committer changes it.</summary>
internal sealed class BacklogTable
{
    /// <summary>Two table files. A compaction beside a backlog rewrites the files at its ends, so a smaller one cannot be spared.</summary>
    private const long EndsBytes = 128L << 20;

    private readonly ConcurrentDictionary<uint, BacklogBounds> backlogs = new();

    public long SizeBytes => backlogs.Sum(static backlog => backlog.Value.SizeBytes);

    /// <summary>About how much of the backlogs a compaction of <see cref="RangesToCompact"/> rewrites.</summary>
    public long RewrittenBytes => backlogs.Sum(static backlog => Math.Min(backlog.Value.SizeBytes, 2 * EndsBytes));

    public BacklogBounds? Find(uint slot) => backlogs.GetValueOrDefault(slot);

    public void Set(uint slot, BacklogBounds bounds) => backlogs[slot] = bounds;

    public bool Remove(uint slot) => backlogs.TryRemove(slot, out _);

    /// <summary>The keys of the family <c>log</c> before, between and after the large backlogs. Null is an open end.</summary>
    public IEnumerable<(byte[]? From, byte[]? To)> RangesToCompact()
    {
        byte[]? from = null;
        foreach (var (slot, bounds) in backlogs.Where(static one => one.Value.SizeBytes > EndsBytes).OrderBy(static one => one.Key))
        {
            yield return (from, StoreKeys.Log(slot, bounds.Start.Index.Value));
            from = StoreKeys.Log(slot, ulong.MaxValue);
        }

        yield return (from, null);
    }
}
