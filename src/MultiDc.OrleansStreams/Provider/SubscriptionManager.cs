using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansStreams.Core;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Subscribes other grains to MultiDc streams, and leaves the streams of other providers to Orleans' manager.</summary>
internal sealed class SubscriptionManager(IServiceProvider services, Lazy<IStreamSubscriptionManagerAdmin> orleans)
    : IStreamSubscriptionManagerAdmin, IStreamSubscriptionManager
{
    private IStreamSubscriptionManager Other =>
        orleans.Value.GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);

    public IStreamSubscriptionManager GetStreamSubscriptionManager(string managerType) =>
        managerType == StreamSubscriptionManagerType.ExplicitSubscribeOnly ? this : orleans.Value.GetStreamSubscriptionManager(managerType);

    public async Task<StreamSubscription> AddSubscription(string streamProviderName, StreamId streamId, GrainReference grainRef)
    {
        if (Find(streamProviderName) is not { } provider)
        {
            return await Other.AddSubscription(streamProviderName, streamId, grainRef);
        }

        var stream = StreamName.Of(provider.Name, streamId);
        var consumer = Subscriber.NameOf(grainRef.GrainId);
        if (Array.Find(await provider.ListAsync(stream, consumer), static one => one.IsImplicit) is not { } subscriber)
        {
            subscriber = new(provider.Context.Options.NewId(), consumer, provider.Cluster);
            await provider.CallOrThrowAsync(stream, new StreamRequest.Subscribe(subscriber));
        }

        return new(subscriber.Id, provider.Name, streamId, grainRef.GrainId);
    }

    public Task RemoveSubscription(string streamProviderName, StreamId streamId, Guid subscriptionId) =>
        Find(streamProviderName) is { } provider
            ? provider.CallOrThrowAsync(StreamName.Of(provider.Name, streamId), new StreamRequest.Unsubscribe(subscriptionId))
            : Other.RemoveSubscription(streamProviderName, streamId, subscriptionId);

    public async Task<IEnumerable<StreamSubscription>> GetSubscriptions(string streamProviderName, StreamId streamId)
    {
        if (Find(streamProviderName) is not { } provider)
        {
            return await Other.GetSubscriptions(streamProviderName, streamId);
        }

        var all = await provider.ListAsync(StreamName.Of(provider.Name, streamId), consumer: null);
        return all.Select(one => new StreamSubscription(one.Id, provider.Name, streamId, one.ToGrainId())).ToList();
    }

    private DurableStreamProvider? Find(string name) => services.GetKeyedService<DurableStreamProvider>(name);
}
