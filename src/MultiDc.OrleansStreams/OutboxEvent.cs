using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;

namespace MultiDc.OrleansStreams;

/// <summary>An item and the stream to which a write publishes it. Create one with <see cref="MultiDcStreams.Event{T}"/>.</summary>
public sealed class OutboxEvent
{
    internal OutboxEvent(DurableStreamProvider provider, StreamName stream, Func<StreamEvent> encode)
    {
        Provider = provider;
        Stream = stream;
        Encode = encode;
    }

    internal DurableStreamProvider Provider { get; }

    internal StreamName Stream { get; }

    internal Func<StreamEvent> Encode { get; }
}
