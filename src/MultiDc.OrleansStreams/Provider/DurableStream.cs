using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Serialization;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>A reference to a stream. It can be passed in calls and stored in grain state.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Stream`1"), SerializationCallbacks(typeof(OnDeserializedCallbacks))]
internal sealed class DurableStream<T> : IAsyncStream<T>, IOnDeserialized
{
    [NonSerialized]
    private IServiceProvider? services;

    [NonSerialized]
    private DurableStreamProvider? provider;

    public DurableStream(DurableStreamProvider provider, StreamId id)
    {
        this.provider = provider;
        ProviderName = provider.Name;
        StreamId = id;
        Name = StreamName.Of(ProviderName, id);
    }

    [Id(0)]
    public string ProviderName { get; }

    [Id(1)]
    public StreamId StreamId { get; }

    public bool IsRewindable => true;

    [field: NonSerialized]
    internal StreamName Name { get; private set; }

    internal DurableStreamProvider Provider => provider ??= services!.GetRequiredKeyedService<DurableStreamProvider>(ProviderName);

    /// <summary>The stream assigns the tokens, so a given one is ignored, as by Orleans' memory streams.</summary>
    public Task OnNextAsync(T item, StreamSequenceToken? token = null) => OnNextBatchAsync([item]);

    public async Task OnNextBatchAsync(IEnumerable<T> batch, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(batch);
        using var span = EventCodec.StartPublishing(Name);
        if (Provider.Codec.Encode(batch) is [_, ..] events)
        {
            await Provider.Publisher.PublishAsync(Name, events).ConfigureAwait(false);
        }
    }

    public Task OnCompletedAsync() => throw CannotEnd();

    public Task OnErrorAsync(Exception ex) => throw CannotEnd();

    public Task<StreamSubscriptionHandle<T>> SubscribeAsync(IAsyncObserver<T> observer) => SubscribeAsync(observer, null, null, null);

    public Task<StreamSubscriptionHandle<T>> SubscribeAsync(
        IAsyncObserver<T> observer, StreamSequenceToken? token, string? filterData = null) =>
        SubscribeAsync(observer, null, token, filterData);

    public Task<StreamSubscriptionHandle<T>> SubscribeAsync(IAsyncBatchObserver<T> observer) => SubscribeAsync(null, observer, null, null);

    public Task<StreamSubscriptionHandle<T>> SubscribeAsync(IAsyncBatchObserver<T> observer, StreamSequenceToken? token) =>
        SubscribeAsync(null, observer, token, null);

    public async Task<IList<StreamSubscriptionHandle<T>>> GetAllSubscriptionHandles()
    {
        var own = await Provider.CurrentConsumer.ListAsync(Provider, Name);
        return [.. own.Select(one => new DurableHandle<T>(this, one.Id, one.IsImplicit))];
    }

    public int CompareTo(IAsyncStream<T>? other) => other is DurableStream<T> same ? string.CompareOrdinal(Name.Text, same.Name.Text) : 1;

    public bool Equals(IAsyncStream<T>? other) => CompareTo(other) == 0;

    public override bool Equals(object? obj) => Equals(obj as IAsyncStream<T>);

    public override int GetHashCode() => Name.GetHashCode();

    public override string ToString() => Name.Text;

    void IOnDeserialized.OnDeserialized(DeserializationContext context)
    {
        services = context.ServiceProvider;
        Name = StreamName.Of(ProviderName, StreamId);
    }

    internal static Position? PositionOf(StreamSequenceToken? token) =>
        token is null ? null : new(Math.Max(0, token.SequenceNumber), Math.Max(0, token.EventIndex));

    internal StreamEvent EncodeForOutbox(T item)
    {
        using var span = EventCodec.StartPublishing(Name);
        return Provider.Codec.Encode([item])[0];
    }

    internal IEventHandler CreateHandler(Consumer consumer, IAsyncObserver<T>? observer, IAsyncBatchObserver<T>? batchObserver)
    {
        var given = (object?)observer ?? batchObserver ?? throw new ArgumentNullException(nameof(observer));
        if (given is GrainReference)
        {
            throw new ArgumentException("To subscribe another grain, use IStreamSubscriptionManager.", nameof(observer));
        }

        return new ObserverHandler<T>(this, consumer, observer, batchObserver);
    }

    // Applications that run on Orleans' providers expect this type.
    private static NotImplementedException CannotEnd() =>
        new("Like Orleans' own streams, a MultiDc stream never ends. Publish an event that says so instead.");

    private async Task<StreamSubscriptionHandle<T>> SubscribeAsync(
        IAsyncObserver<T>? observer, IAsyncBatchObserver<T>? batchObserver, StreamSequenceToken? token, string? filterData)
    {
        var consumer = Provider.CurrentConsumer;
        var handler = CreateHandler(consumer, observer, batchObserver);
        var subscriber = await consumer.SubscribeAsync(Provider, Name, handler, PositionOf(token), filterData);
        return new DurableHandle<T>(this, subscriber.Id, subscriber.IsImplicit);
    }
}
