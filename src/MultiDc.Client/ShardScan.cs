using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Reads the entries of one shard page by page.</summary>
/// <param name="first">The request for the first page.</param>
/// <param name="readPage">Reads a page.</param>
internal sealed class ShardScan(ScanRequest first, Func<ScanRequest, Task<ScanReply>> readPage)
{
    // A scan without a limit that has come this far asks for full pages, and for each while its caller still reads the one before.
    private const int PagesUntilLong = 4;
    private const int LongPageEntries = 1000;

    // A replica ends a page at this size.
    private const int FullPageBytes = 256 * 1024;

    // What an entry needs in memory besides its key and value.
    private const int EntryOverheadBytes = 128;

    private ScanReply? page;
    private Task<ScanReply>? ahead;
    private long pages;
    private int position;

    /// <summary>About how large a page of a scan without a limit may be. The pages of all shards are in memory together.</summary>
    public int PageBytes { get; set; } = FullPageBytes;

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
            var isLong = wanted > int.MaxValue;
            page = await (ahead ?? ReadNextAsync((int)Math.Clamp(isLong ? CountFitting() : wanted, 1, first.MaxEntries)))
                .ConfigureAwait(false);
            position = 0;

            // With many shards the pages are small, and the merge would otherwise wait for each shard's second page in turn.
            var readsAhead = ++pages >= PagesUntilLong || PageBytes < FullPageBytes;
            ahead = readsAhead && page.HasMore && isLong && CountFitting() is > 0 and var fitting ? ReadNextAsync(fitting) : null;

            // The caller may stop before it needs that page.
            _ = ahead?.ContinueWith(
                static failed => failed.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        }

        return HasCurrent;
    }

    // Guesses from the last page. Without one, an entry counts as 4 KiB.
    private int CountFitting() => PageBytes >= FullPageBytes ? LongPageEntries : (int)Math.Min(
        LongPageEntries,
        PageBytes / (page?.Entries.Average(static entry => EntryOverheadBytes + entry.Key.Length + entry.Value.Length) ?? 4096));

    private async Task<ScanReply> ReadNextAsync(int maxEntries)
    {
        var next = page is null ? first : first.Backwards ? first with { Before = page.Entries[^1].Key }
            : first with { After = page.Entries[^1].Key };
        return await readPage(next with { MaxEntries = maxEntries }).ConfigureAwait(false);
    }
}

/// <summary>Orders keys by their bytes.</summary>
internal sealed class KeyOrder(bool isBackwards) : IComparer<ReadOnlyMemory<byte>>
{
    public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) =>
        isBackwards ? y.Span.SequenceCompareTo(x.Span) : x.Span.SequenceCompareTo(y.Span);
}
