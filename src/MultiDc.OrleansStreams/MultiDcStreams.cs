using MultiDc.OrleansStreams.Provider;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.OrleansStreams;

/// <summary>What MultiDc streams offer in addition to Orleans' streaming API.</summary>
public static class MultiDcStreams
{
    /// <summary>Pass this token when you subscribe or resume to start with the oldest event that the stream still has.</summary>
    public static StreamSequenceToken Beginning { get; } = new EventSequenceTokenV2(0);

    /// <summary>
    /// Publishes an event atomically with the calling grain's next <c>WriteStateAsync</c> or <c>ClearStateAsync</c>. The event is
    /// appended to the stream exactly once if that write commits. Until then, <c>ReadStateAsync</c> or a deactivation discards it.
    /// If the write fails, the grain is deactivated.
    /// </summary>
    /// <exception cref="StreamRejectedException">The events of this write are too large, or the grain's outbox is full.</exception>
    /// <exception cref="InvalidOperationException">The caller is not a grain with state in the keyspace of streams.</exception>
    /// <exception cref="NotSupportedException">The stream belongs to another kind of provider.</exception>
    public static void PublishWithNextWrite<T>(this IAsyncStream<T> stream, T item)
    {
        ArgumentNullException.ThrowIfNull(stream);
        if (stream is not DurableStream<T> durable)
        {
            throw new NotSupportedException($"The stream provider '{stream.ProviderName}' has no outbox. Use AddMultiDcStreams().");
        }

        durable.AddToOutbox(item);
    }
}
