using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Reads the entries of one shard page by page.</summary>
/// <param name="first">The request for the first page.</param>
/// <param name="readPage">Reads a page.</param>
internal sealed class ShardScan(ScanRequest first, Func<ScanRequest, Task<ScanReply>> readPage)
{
    private ScanReply? page;
    private int position;

    public bool HasCurrent => page is not null && position < page.Entries.Count;

    public KeyValueEntry Current => page!.Entries[position];

    /// <summary>
    /// How many entries to ask of each shard, if the first <paramref name="wanted"/> of all are needed. Hashing gives a shard its mean
    /// share, and rarely three standard deviations more. The merge also needs the entry after that.
    /// </summary>
    public static long ShareOf(long wanted, int shards)
    {
        var mean = (double)wanted / Math.Max(1, shards);
        return Math.Min(wanted, (long)Math.Ceiling(mean + (3 * Math.Sqrt(mean))) + 1);
    }

    /// <summary>Goes to the next entry. If that needs another page, it has at most <paramref name="wanted"/> entries.</summary>
    public async Task<bool> MoveNextAsync(long wanted, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        position++;
        if (page is null || (position >= page.Entries.Count && page.HasMore))
        {
            var next = page is null ? first : first.Backwards ? first with { Before = page.Entries[^1].Key }
                : first with { After = page.Entries[^1].Key };
            next = next with { MaxEntries = (int)Math.Clamp(wanted, 1, first.MaxEntries) };
            page = Within(await readPage(next).ConfigureAwait(false), first.Before);
            position = 0;
        }

        return HasCurrent;
    }

    // Silos of release 0.1.0 do not know where to stop.
    private static ScanReply Within(ScanReply page, ReadOnlyMemory<byte>? before) =>
        before is { } end && !page.IsBackwards && page.Entries is [.., var last] && !IsLess(last, end)
            ? page with { Entries = [.. page.Entries.TakeWhile(entry => IsLess(entry, end))], HasMore = false }
            : page;

    private static bool IsLess(KeyValueEntry entry, ReadOnlyMemory<byte> end) => entry.Key.Span.SequenceCompareTo(end.Span) < 0;
}

/// <summary>Orders keys by their bytes.</summary>
internal sealed class KeyOrder(bool isBackwards) : IComparer<ReadOnlyMemory<byte>>
{
    public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) =>
        isBackwards ? y.Span.SequenceCompareTo(x.Span) : x.Span.SequenceCompareTo(y.Span);
}
