using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;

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
    private const int BytesAtOnce = 8 << 20;

    // Concurrent calls may lose an update, which only makes one slice larger.
    private volatile int largestBytes;

    /// <summary>Reads a few megabytes of keys concurrently. The parts of large states are read one state at a time.</summary>
    public async IAsyncEnumerable<ReadState> ReadAsync(
        IReadOnlyList<string> tags, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var next = 0; next < tags.Count;)
        {
            var slice = tags.Skip(next).Take(largestBytes == 0 ? FirstStatesAtOnce : BytesAtOnce / largestBytes);
            var entries = await Task.WhenAll(slice.Select(tag => keyspace.GetEntryAsync(states.KeyOf(tag), cancellationToken)))
                .ConfigureAwait(false);
            largestBytes = Math.Max(largestBytes, entries.Max(static entry => entry?.Value.Length ?? 0));
            foreach (var entry in entries)
            {
                yield return await DecodeAsync(tags[next++], entry, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Decodes the key of a state. A large state is read again, so the result may be newer.</summary>
    public async ValueTask<ReadState> DecodeAsync(string tag, KeyValueEntry? entry, CancellationToken cancellationToken)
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

    private ReadState Decode(ReadState read, ReadOnlyMemory<byte> content)
    {
        object? state = null;
        try
        {
            state = states.Deserialize(content);
            return read with { State = state, Value = select?.Invoke(state) };
        }
        catch (Exception exception)
        {
            var what = state is null ? "cannot be deserialized" : "makes the selector of the index throw";
            return read with { Failure = new($"The state '{read.Key}' {what}: {exception.Message}", exception) };
        }
    }
}
