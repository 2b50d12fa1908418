using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>Checks the arguments of queries, and turns keys into grains.</summary>
internal sealed class GrainQueries(GrainIndexes indexes) : IGrainQueries
{
    private const int RecordsAtOnce = 64;

    public IAsyncEnumerable<GrainId> ListAsync<TGrain>(GrainId? after, CancellationToken cancellationToken) => after is null
        ? List<TGrain>((scans, prefix) => scans.ListAsync(prefix, cancellationToken), cancellationToken)
        : ListPagedAsync<TGrain>(after, cancellationToken);

    public IAsyncEnumerable<GrainId> ListPagedAsync<TGrain>(GrainId? after, CancellationToken cancellationToken)
    {
        var type = indexes.Classes.TypeOf(typeof(TGrain));
        if (after is { } last && last.Type != type)
        {
            throw new ArgumentException($"The grain {last} is not of type {type}.", nameof(after));
        }

        var afterTag = after is null ? null : ApplicationKeys.TagOf(after.Value);
        return List<TGrain>((scans, prefix) => scans.ListPagedAsync(prefix, afterTag, cancellationToken), cancellationToken);
    }

    public IAsyncEnumerable<StoredGrain<TState>> ScanAsync<TGrain, TState>(
        string? stateName, string? after, CancellationToken cancellationToken)
    {
        if (!string.IsNullOrEmpty(after))
        {
            return ScanPagedAsync<TGrain, TState>(stateName, after, cancellationToken);
        }

        var stored = indexes.Classes.FindState<TGrain, TState>(stateName);
        return ScanAsync<TState>(
            stored, reader => stored.Storage.Scans.ScanAsync(stored.States, reader, cancellationToken), cancellationToken);
    }

    public IAsyncEnumerable<StoredGrain<TState>> ScanPagedAsync<TGrain, TState>(
        string? stateName, string? after, CancellationToken cancellationToken)
    {
        var stored = indexes.Classes.FindState<TGrain, TState>(stateName);
        var afterKey = string.IsNullOrEmpty(after) ? null : Cursors.Parse(after, stored.States.Prefix);
        return ScanAsync<TState>(
            stored, reader => stored.Storage.Scans.ScanPagedAsync(stored.States, reader, afterKey, cancellationToken), cancellationToken);
    }

    public IAsyncEnumerable<StoredGrain<TState>> FindAsync<TGrain, TState, TValue>(
        GrainIndex<TGrain, TState, TValue> index, TValue value, string? after, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(index);
        var wanted = IndexValue.Of(value) ?? throw new ArgumentNullException(nameof(value), "Null is not indexed, so it cannot be found.");
        return Find<TState>(indexes.Get(index), keys => QueryRange.Equal(keys, wanted), after, cancellationToken);
    }

    public IAsyncEnumerable<StoredGrain<TState>> FindRangeAsync<TGrain, TState, TValue>(
        GrainIndex<TGrain, TState, TValue> index, TValue? from, TValue? before, bool descending, string? after,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(index);
        var lowest = IndexValue.Of(from);
        var end = IndexValue.Of(before);
        return Find<TState>(indexes.Get(index), keys => QueryRange.Between(keys, lowest, end, descending), after, cancellationToken);
    }

    public Task WaitForIndexAsync<TGrain, TState, TValue>(GrainIndex<TGrain, TState, TValue> index, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(index);
        return indexes.Get(index).WaitUntilReadyAsync(cancellationToken);
    }

    private static IAsyncEnumerable<StoredGrain<TState>> Find<TState>(
        AddedIndex index, Func<IndexKeys, QueryRange> rangeIn, string? after, CancellationToken cancellationToken)
    {
        if (string.IsNullOrEmpty(after))
        {
            return FindAsync<TState>(index, rangeIn, cancellationToken);
        }

        // A wrong cursor is refused before the enumeration begins.
        _ = Cursors.ParseEntry(after, index.Definition.Keys);
        return FindAsync<TState>(index, keys => rangeIn(keys).After(Cursors.ParseEntry(after, keys)), cancellationToken);
    }

    private static async IAsyncEnumerable<StoredGrain<TState>> FindAsync<TState>(
        AddedIndex index, Func<IndexKeys, QueryRange> rangeIn, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await index.Storage.Scans.RequireWholeTypeNamesAsync(index.Definition.States.Type, cancellationToken).ConfigureAwait(false);
        await foreach (var (read, entry) in index.FindAsync(rangeIn, cancellationToken).ConfigureAwait(false))
        {
            yield return new(StateKey.GrainOf(read.Tag, read.Key), (TState)read.State!, Cursors.Of(entry));
        }
    }

    private static async IAsyncEnumerable<StoredGrain<TState>> ScanAsync<TState>(
        StoredClass stored, Func<StateReader, IAsyncEnumerable<ReadState>> scan,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await stored.Storage.Scans.RequireWholeTypeNamesAsync(stored.States.Type, cancellationToken).ConfigureAwait(false);
        var reader = new StateReader(stored.Storage.Shards.Keyspace, stored.States, select: null);
        await foreach (var read in scan(reader).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (read.Failure is { } failure)
            {
                throw failure;
            }

            if (read.State is { } state)
            {
                yield return new(StateKey.GrainOf(read.Tag, read.Key), (TState)state, Cursors.Of(read.Key));
            }
        }
    }

    private IAsyncEnumerable<GrainId> List<TGrain>(
        Func<StateScans, string, IAsyncEnumerable<StateKey>> list, CancellationToken cancellationToken)
    {
        var type = indexes.Classes.TypeOf(typeof(TGrain));
        var lists = indexes.Classes.FindStorages(typeof(TGrain)).Select(storage => ListAsync(storage, type, list, default));
        return DistinctGrainsAsync(lists.Aggregate(static (one, other) => MergeAsync(one, other, default)), cancellationToken);
    }

    private static async IAsyncEnumerable<GrainId> ListAsync(
        ListedStorage listed, GrainType type, Func<StateScans, string, IAsyncEnumerable<StateKey>> list,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var storage = listed.Storage;
        await storage.Scans.RequireWholeTypeNamesAsync(type, cancellationToken).ConfigureAwait(false);
        var keys = list(storage.Scans, storage.Keys.StatesOf(type));
        await foreach (var some in keys.Chunk(RecordsAtOnce).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            var isBlank = await Task.WhenAll(some.Select(IsBlankAsync)).ConfigureAwait(false);
            foreach (var key in some.Where((_, at) => !isBlank[at]))
            {
                yield return StateKey.GrainOf(key.Tag, key.In(storage.Keys));
            }
        }

        async Task<bool> IsBlankAsync(StateKey key) => listed.BlankTests.TryGetValue(key.Name, out var test)
            && await test(key.In(storage.Keys), cancellationToken).ConfigureAwait(false);
    }

    // Both lists are in the order of their keys.
    private static async IAsyncEnumerable<GrainId> MergeAsync(
        IAsyncEnumerable<GrainId> one, IAsyncEnumerable<GrainId> other, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var left = one.GetAsyncEnumerator(cancellationToken);
        await using var right = other.GetAsyncEnumerator(cancellationToken);
        var hasLeft = await left.MoveNextAsync().ConfigureAwait(false);
        var hasRight = await right.MoveNextAsync().ConfigureAwait(false);
        while (hasLeft || hasRight)
        {
            if (!hasRight || (hasLeft && OrderOf(left.Current).SequenceCompareTo(OrderOf(right.Current)) <= 0))
            {
                yield return left.Current;
                hasLeft = await left.MoveNextAsync().ConfigureAwait(false);
            }
            else
            {
                yield return right.Current;
                hasRight = await right.MoveNextAsync().ConfigureAwait(false);
            }
        }

        static byte[] OrderOf(GrainId grain) => Encoding.UTF8.GetBytes(ApplicationKeys.TagOf(grain));
    }

    private static async IAsyncEnumerable<GrainId> DistinctGrainsAsync(
        IAsyncEnumerable<GrainId> sorted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        GrainId? last = null;
        await foreach (var grain in sorted.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (grain != last)
            {
                last = grain;
                yield return grain;
            }
        }
    }
}
