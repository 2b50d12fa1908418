using System.Runtime.CompilerServices;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// The rows of a replica at one RocksDB snapshot. A scan reads pages, and holds nothing native between them. So a reader can stop anywhere,
/// and the store can close meanwhile. On a full disk RocksDB does not have the latest rows: <paramref name="waiting"/> contains them in key
/// order, and they replace those of the snapshot.
/// </summary>
internal sealed class RocksDbStateView(
    ReplicaSlot slot,
    uint generation,
    LogIndex applied,
    StoreDatabase database,
    Snapshot snapshot,
    KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] waiting,
    DiskReaders readers,
    StoreMetrics metrics) : IReplicaStateView
{
    // A client's page has 256 rows or 256 KiB, and its reader looks at one more row. So that row belongs to the same page here.
    private const int PageRows = 257;
    private const int PageBytes = 256 * 1024;
    private const int UncachedPageRows = 2048;

    private readonly ReadOptions readOptions = new ReadOptions().SetSnapshot(snapshot);
    private bool disposed;

    public LogIndex Applied { get; } = applied;

    /// <summary>Where the snapshot has no rows, as far as that is known.</summary>
    public RowGaps Gaps { get; init; } = RowGaps.None;

    /// <summary>Called when a scan has stepped over many deleted rows.</summary>
    public Action<RowGap>? FoundGap { get; init; }

    /// <summary>How many deleted rows the scans have stepped over.</summary>
    internal long DeletedRowsSeen { get; private set; }

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (readOptions)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            var at = FirstWaiting(key);
            if (at < waiting.Length && waiting[at].Key.Span.SequenceEqual(key.Span))
            {
                return ValueTask.FromResult(waiting[at].Value);
            }

            var value = HardRecords.Get(
                database, database.State, StoreKeys.Row(slot.Number, generation, key.Span), slot.Name, readOptions);
            return ValueTask.FromResult(value is null ? (ReadOnlyMemory<byte>?)null : value);
        }
    }

    public IAsyncEnumerable<StateRow> ScanAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        ForwardsAsync(from, to, wanted: 0, fillsCache: true, cancellationToken);

    public IAsyncEnumerable<StateRow> ScanUncachedAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        ForwardsAsync(from, to, wanted: 0, fillsCache: false, cancellationToken);

    public IAsyncEnumerable<StateRow> ScanBackwardsAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        BackwardsAsync(from, to, wanted: 0, cancellationToken);

    public IAsyncEnumerable<StateRow> ScanFirstAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, bool isBackwards, int maxRows,
        CancellationToken cancellationToken = default) =>
        isBackwards ? BackwardsAsync(from, to, maxRows, cancellationToken)
            : ForwardsAsync(from, to, maxRows, fillsCache: true, cancellationToken);

    private async IAsyncEnumerable<StateRow> ForwardsAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, long wanted, bool fillsCache,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = StoreKeys.Row(slot.Number, generation, from.Span);
        var end = to is { } key ? StoreKeys.Row(slot.Number, generation, key.Span) : StoreKeys.AfterRows(slot.Number, generation);
        var at = FirstWaiting(from);
        for (var more = true; more;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reading = fillsCache ? ReadPageAsync(next, end, isBackwards: false, wanted) : ReadUncachedAsync(next, end);
            (var page, more) = await reading.ConfigureAwait(true);
            wanted -= page.Count;
            foreach (var row in page)
            {
                for (; at < waiting.Length && waiting[at].Key.Span.SequenceCompareTo(row.Key.Span) < 0; at++)
                {
                    if (waiting[at].Value is { } value)
                    {
                        yield return new StateRow(waiting[at].Key, value);
                    }
                }

                // If a waiting row has the same key, it is returned instead, before the next row.
                if (at == waiting.Length || !waiting[at].Key.Span.SequenceEqual(row.Key.Span))
                {
                    yield return row;
                }
            }

            if (more)
            {
                // The smallest key after that of the last row.
                next = [.. StoreKeys.Row(slot.Number, generation, page[^1].Key.Span), 0];
                await Task.Yield();
            }
        }

        for (; at < waiting.Length && (to is not { } after || waiting[at].Key.Span.SequenceCompareTo(after.Span) < 0); at++)
        {
            if (waiting[at].Value is { } value)
            {
                yield return new StateRow(waiting[at].Key, value);
            }
        }
    }

    private async IAsyncEnumerable<StateRow> BackwardsAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, long wanted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var first = StoreKeys.Row(slot.Number, generation, from.Span);
        var end = to is { } key ? StoreKeys.Row(slot.Number, generation, key.Span) : StoreKeys.AfterRows(slot.Number, generation);

        // The waiting rows before this index are still to be returned.
        var at = to is { } last ? FirstWaiting(last) : waiting.Length;
        for (var more = first.AsSpan().SequenceCompareTo(end) < 0; more;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            (var page, more) = await ReadPageAsync(first, end, isBackwards: true, wanted).ConfigureAwait(true);
            wanted -= page.Count;
            foreach (var row in page)
            {
                for (; at > 0 && waiting[at - 1].Key.Span.SequenceCompareTo(row.Key.Span) > 0; at--)
                {
                    if (waiting[at - 1].Value is { } value)
                    {
                        yield return new StateRow(waiting[at - 1].Key, value);
                    }
                }

                if (at == 0 || !waiting[at - 1].Key.Span.SequenceEqual(row.Key.Span))
                {
                    yield return row;
                }
            }

            if (more)
            {
                end = StoreKeys.Row(slot.Number, generation, page[^1].Key.Span);
                await Task.Yield();
            }
        }

        for (; at > 0 && waiting[at - 1].Key.Span.SequenceCompareTo(from.Span) >= 0; at--)
        {
            if (waiting[at - 1].Value is { } value)
            {
                yield return new StateRow(waiting[at - 1].Key, value);
            }
        }
    }

    public void Dispose()
    {
        lock (readOptions)
        {
            if (!disposed)
            {
                disposed = true;
                database.Release(snapshot);
            }
        }
    }

    /// <summary>The index of the first waiting row whose key is not less than <paramref name="key"/>.</summary>
    private int FirstWaiting(ReadOnlyMemory<byte> key)
    {
        var (first, end) = (0, waiting.Length);
        while (first < end)
        {
            var middle = (first + end) / 2;
            (first, end) = waiting[middle].Key.Span.SequenceCompareTo(key.Span) < 0 ? (middle + 1, end) : (first, middle);
        }

        return first;
    }

    /// <summary>
    /// Reads what is in memory on this thread. If not even the first row is, another thread reads the page. Callers go on in their own
    /// context: a pump must not depend on the thread pool.
    /// </summary>
    /// <param name="from">The first key.</param>
    /// <param name="to">The key after the last.</param>
    /// <param name="isBackwards">True: the last row first.</param>
    /// <param name="wanted">How many more rows the caller will take. Zero or less: not known.</param>
    private ValueTask<(List<StateRow> Rows, bool HasMore)> ReadPageAsync(byte[] from, byte[] to, bool isBackwards, long wanted)
    {
        var maxRows = wanted is > 0 and < PageRows ? (int)wanted : PageRows;
        var page = ReadPage(from, to, isBackwards, maxRows, isCachedOnly: true);
        return page is ([], true) ? new(readers.ReadAsync(() => ReadPage(from, to, isBackwards, maxRows, isCachedOnly: false))) : new(page);
    }

    private ValueTask<(List<StateRow> Rows, bool HasMore)> ReadUncachedAsync(byte[] from, byte[] to) =>
        new(readers.ReadAsync(() => ReadPage(from, to, isBackwards: false, UncachedPageRows, isCachedOnly: false, fillsCache: false)));

    private (List<StateRow> Rows, bool HasMore) ReadPage(
        byte[] from, byte[] to, bool isBackwards, int maxRows, bool isCachedOnly, bool fillsCache = true)
    {
        var page = new List<StateRow>();
        var bytes = 0;
        var hasMore = false;
        byte[]? previous = null;
        lock (readOptions)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            using var deleted = new DeletedRowCounter();
            try
            {
                var parts = Gaps.Around(from, to);
                for (var i = 0; i < parts.Count && !hasMore; i++)
                {
                    var (partFrom, partTo) = parts[isBackwards ? parts.Count - 1 - i : i];
                    var wasInReach = database.TryRead(database.State, partFrom, partTo, snapshot, isBackwards, isCachedOnly, (key, value) =>
                    {
                        NoteDeletedBefore(key, deleted.Take());
                        var row = new StateRow(key.AsMemory(StoreKeys.StatePrefixBytes), value);
                        page.Add(row);
                        hasMore = page.Count == maxRows || bytes > PageBytes;
                        bytes += row.Key.Length + row.Value.Length;
                        return !hasMore;
                    }, fillsCache);
                    hasMore |= !wasInReach;
                }
            }
            catch (RocksDbException exception)
            {
                throw HardRecords.Corrupted(database.State, from, slot.Name, exception.Message, exception);
            }

            if (!hasMore)
            {
                NoteDeletedBefore(null, deleted.Take());
            }
        }

        metrics.Scanned(page.Count);
        return (page, hasMore);

        // There is no row between the previous one and this one. Null is the end of the range.
        void NoteDeletedBefore(byte[]? key, long count)
        {
            DeletedRowsSeen += count;
            if (count >= RowGaps.LeastDeletedRows)
            {
                var (below, above) = isBackwards ? (key, previous) : (previous, key);
                FoundGap?.Invoke(new(below is null ? from : [.. below, 0], above ?? to, count));
            }

            previous = key;
        }
    }
}
