using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>A grain's state as it was read.</summary>
/// <param name="Tag">The grain.</param>
/// <param name="Key">The key of its state.</param>
/// <param name="Revision">The last change of that key. Zero if it is absent.</param>
internal sealed record ReadState(string Tag, string Key, ulong Revision)
{
    /// <summary>Null if the state is absent or unreadable.</summary>
    public object? State { get; init; }

    /// <summary>The indexed value, if it was asked for and is not null.</summary>
    public IndexValue? Value { get; init; }

    /// <summary>Why the state or its value cannot be read.</summary>
    public OrleansException? Failure { get; init; }

    public Compare IsUnchanged => Conditions.Is(Key, Revision);
}

/// <summary>Reads stored states without their grains.</summary>
/// <param name="keyspace">Its reads are linearizable.</param>
/// <param name="states">Which state.</param>
/// <param name="select">An index's selector, if any.</param>
internal sealed class StateReader(MultiDcKeyspace keyspace, StateClass states, Func<object, IndexValue?>? select)
{
    // Before any size is known. A value has at most 1 MiB.
    private const int FirstStatesAtOnce = 32;
    private const int MostStatesAtOnce = 512;
    private const int BytesAtOnce = 8 << 20;

    // Of the recent slices. Concurrent calls may lose an update, which only makes one slice larger.
    private volatile int largestBytes;

    /// <summary>If it is set, each state is read twice, and fails unless this accepts the two results.</summary>
    public Func<object, object, bool>? AreAlike { get; init; }

    /// <summary>The request for the pages that <see cref="ReadPageAsync"/> takes.</summary>
    public ShardPageRequest PagesOf(KeyspaceDescriptor descriptor, int shard, int limit) =>
        new(descriptor, shard, KeyInterval.OfPrefix(states.Prefix), limit) { KeysOnly = states.HasSiblings };

    /// <summary>The wanted states in a page of a scan, which has no values if the state has siblings.</summary>
    public IAsyncEnumerable<ReadState> ReadPageAsync(IReadOnlyList<KeyValueEntry> page, CancellationToken cancellationToken) =>
        states.HasSiblings
            ? ReadAsync([.. page.Select(states.TagOf).OfType<string>()], cancellationToken)
            : DecodeAsync(page.ToAsyncEnumerable(), cancellationToken);

    /// <summary>The wanted states in a scan with values.</summary>
    public async IAsyncEnumerable<ReadState> DecodeAsync(
        IAsyncEnumerable<KeyValueEntry> entries, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var entry in entries.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (states.TagOf(entry) is { } tag)
            {
                yield return await DecodeAsync(tag, entry, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The wanted states in a complete scan. Large ones are put together from its entries, so they are not newer.</summary>
    public async IAsyncEnumerable<ReadState> DecodeWithPartsAsync(
        IAsyncEnumerable<KeyValueEntry> entries, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var scan = entries.GetAsyncEnumerator(cancellationToken);
        var hasMore = await scan.MoveNextAsync().ConfigureAwait(false);
        while (hasMore)
        {
            var entry = scan.Current;
            var tag = states.TagOf(entry);
            var parts = tag is not null && LargeState.In(entry) is { } large ? new ScannedState(states.KeyOf(tag), large) : null;
            hasMore = await scan.MoveNextAsync().ConfigureAwait(false);
            while (hasMore && parts is not null && scan.Current.Key.Span.StartsWith(entry.Key.Span))
            {
                parts.Add(scan.Current);
                hasMore = await scan.MoveNextAsync().ConfigureAwait(false);
            }

            if (tag is not null)
            {
                // Reading a damaged state again reports what is wrong with it.
                yield return parts?.FindContent() is { } content
                    ? Decode(new(tag, states.KeyOf(tag), entry.ModifyRevision.Value), content)
                    : await DecodeAsync(tag, entry, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Reads a few megabytes of keys concurrently. The parts of large states are read one state at a time.</summary>
    public async IAsyncEnumerable<ReadState> ReadAsync(
        IReadOnlyList<string> tags, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var next = 0; next < tags.Count;)
        {
            var largest = largestBytes;
            var slice = tags.Skip(next).Take(largest == 0 ? FirstStatesAtOnce : Math.Min(MostStatesAtOnce, BytesAtOnce / largest));
            var entries = await Task.WhenAll(slice.Select(tag => keyspace.GetEntryAsync(states.KeyOf(tag), cancellationToken)))
                .ConfigureAwait(false);
            largestBytes = Math.Max(largest / 2, entries.Max(static entry => entry?.Value.Length ?? 0));
            foreach (var entry in entries)
            {
                yield return await DecodeAsync(tags[next++], entry, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    // A large state is read again, so the result may be newer.
    private async ValueTask<ReadState> DecodeAsync(string tag, KeyValueEntry? entry, CancellationToken cancellationToken)
    {
        var read = new ReadState(tag, states.KeyOf(tag), entry?.ModifyRevision.Value ?? 0);
        if (entry is null)
        {
            return read;
        }

        try
        {
            if (LargeState.In(entry) is null)
            {
                return Decode(read, StoredValue.ContentOf(entry));
            }

            var large = await StateStore.ReadAsync(keyspace, read.Key, ReadLevel.Linearizable, cancellationToken).ConfigureAwait(false);
            return large is null ? read with { Revision = 0 } : Decode(read with { Revision = large.ETag.Revision }, large.Content);
        }
        catch (OrleansException unreadable)
        {
            return read with { Failure = unreadable };
        }
    }

    private static OrleansException Varying(string key) => new(
        $"The state '{key}' gives the index another value each time it is read. If a member that the state lacks has an initial value "
        + "such as DateTime.UtcNow, remove that initial value, or let each grain write its state once. Otherwise, make the selector "
        + "depend only on the stored state.");

    private ReadState Decode(ReadState read, ReadOnlyMemory<byte> content)
    {
        object? state = null;
        try
        {
            state = states.Deserialize(content);
            if (AreAlike is not null && !AreAlike(state, states.Deserialize(content)))
            {
                return read with { Failure = Varying(read.Key) };
            }

            return read with { State = state, Value = select?.Invoke(state) };
        }
        catch (Exception exception)
        {
            var what = state is null ? "cannot be deserialized" : "makes the selector of the index throw";
            return read with { Failure = new($"The state '{read.Key}' {what}: {exception.Message}", exception) };
        }
    }
}
