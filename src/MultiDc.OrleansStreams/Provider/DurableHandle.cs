using MultiDc.OrleansStreams.Core;
using Newtonsoft.Json;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Identifies a subscription. Grain state stores the name of this class and of its JSON properties, so they must stay.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.StreamHandle`1"), JsonObject(MemberSerialization.OptIn)]
internal sealed class DurableHandle<T>(DurableStream<T> stream, Guid id, bool isImplicit) : StreamSubscriptionHandle<T>
{
    [Id(0), JsonProperty("stream")]
    public DurableStream<T> Stream { get; } = stream;

    [Id(1), JsonProperty("id")]
    public Guid Id { get; } = id;

    [Id(2), JsonProperty("isImplicit")]
    public bool IsImplicit { get; } = isImplicit;

    public override Guid HandleId => Id;

    public override StreamId StreamId => Stream.StreamId;

    public override string ProviderName => Stream.ProviderName;

    public override Task UnsubscribeAsync()
    {
        var consumer = Stream.Provider.CurrentConsumer;
        return consumer.UnsubscribeAsync(Stream.Provider, Stream.Name, SubscriberFor(consumer));
    }

    public override Task<StreamSubscriptionHandle<T>> ResumeAsync(IAsyncObserver<T> observer, StreamSequenceToken? token = null) =>
        ResumeAsync(observer, null, token);

    public override Task<StreamSubscriptionHandle<T>> ResumeAsync(IAsyncBatchObserver<T> observer, StreamSequenceToken? token = null) =>
        ResumeAsync(null, observer, token);

    public override bool Equals(StreamSubscriptionHandle<T>? other) => other is DurableHandle<T> same && Id == same.Id;

    public override bool Equals(object? obj) => Equals(obj as StreamSubscriptionHandle<T>);

    public override int GetHashCode() => Id.GetHashCode();

    public override string ToString() => $"{Stream}/{Id}";

    private Subscriber SubscriberFor(Consumer consumer) => new(Id, consumer.Name, IsImplicit ? null : Stream.Provider.Cluster);

    private async Task<StreamSubscriptionHandle<T>> ResumeAsync(
        IAsyncObserver<T>? observer, IAsyncBatchObserver<T>? batchObserver, StreamSequenceToken? token)
    {
        var consumer = Stream.Provider.CurrentConsumer;
        var handler = Stream.CreateHandler(consumer, observer, batchObserver);
        await consumer.ResumeAsync(Stream.Provider, Stream.Name, SubscriberFor(consumer), handler, DurableStream<T>.PositionOf(token));
        return this;
    }
}
