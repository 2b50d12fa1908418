using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Provider;
using Orleans.Core;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.OrleansStreams;

/// <summary>What MultiDc streams offer in addition to Orleans' streaming API.</summary>
public static class MultiDcStreams
{
    /// <summary>Pass this token when you subscribe or resume to start with the oldest event that the stream still has.</summary>
    public static StreamSequenceToken Beginning { get; } = new EventSequenceTokenV2(0);

    /// <summary>Describes an event for <see cref="WriteStateAsync"/>. This publishes nothing by itself.</summary>
    /// <exception cref="NotSupportedException">The stream belongs to another kind of provider.</exception>
    public static OutboxEvent Event<T>(this IAsyncStream<T> stream, T item)
    {
        var durable = RequireDurable(stream);
        return new(durable.Provider, durable.Name, () => durable.EncodeForOutbox(item));
    }

    /// <summary>
    /// Changes a grain's state, and writes it atomically with events. Each event is appended to its stream exactly once if the write
    /// commits. If the change or the write fails, the grain is deactivated.
    /// </summary>
    /// <param name="storage">The state to write.</param>
    /// <param name="change">Changes the state in memory. It runs only if all events are accepted, and must not be asynchronous.</param>
    /// <param name="events">The events, which are serialized before <paramref name="change"/> runs.</param>
    /// <exception cref="StreamRejectedException">The events are too large, or the grain's outbox is full. Nothing has changed.</exception>
    /// <exception cref="InvalidOperationException">The caller is not a grain with state in the keyspace of streams.</exception>
    public static Task WriteStateAsync(this IStorage storage, Action change, params IEnumerable<OutboxEvent> events)
    {
        ArgumentNullException.ThrowIfNull(events);
        return StateWriteExtensions.WriteStateAsync(storage, change, events);
    }

    /// <summary>
    /// Publishes an event atomically with the calling grain's next <c>WriteStateAsync</c> or <c>ClearStateAsync</c>. The event is
    /// appended to the stream exactly once if that write commits. Until then, <c>ReadStateAsync</c> or a deactivation discards it.
    /// If the write fails, or the grain's method throws before it, the grain is deactivated.
    /// </summary>
    /// <exception cref="StreamRejectedException">The events of this write are too large, or the grain's outbox is full.</exception>
    /// <exception cref="InvalidOperationException">The caller is not a grain with state in the keyspace of streams.</exception>
    /// <exception cref="NotSupportedException">The stream belongs to another kind of provider.</exception>
    public static void PublishWithNextWrite<T>(this IAsyncStream<T> stream, T item) =>
        OutboxAccess.PublishWithNextWrite(RequireDurable(stream), item);

    private static DurableStream<T> RequireDurable<T>(IAsyncStream<T> stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        return stream as DurableStream<T>
            ?? throw new NotSupportedException($"The stream provider '{stream.ProviderName}' has no outbox. Use AddMultiDcStreams().");
    }
}
