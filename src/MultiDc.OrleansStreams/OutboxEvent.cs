using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;
using Orleans.Core;

namespace MultiDc.OrleansStreams;

/// <summary>An item and the stream to which a write publishes it. Create one with <see cref="MultiDcStreams.Event{T}"/>.</summary>
public sealed class OutboxEvent : WriteEffect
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

    internal override Func<Task> AddTo(Func<Task> write, WriteEffect[] effects, IStorage storage, bool clears) =>
        () => OutboxAccess.WriteAsync(write, [.. effects.Cast<OutboxEvent>()]);
}
