using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Concurrency;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The extension through which an activation receives the events of all MultiDc stream providers.</summary>
internal sealed class GrainConsumer(IGrainContext context) : Consumer, IStreamExtension
{
    private readonly HashSet<Guid> attaching = [];
    private bool hasLackedHandler;
    private bool hasStaleState;

    public override string Name { get; } = Subscriber.NameOf(context.GrainId);

    public static GrainConsumer Of(IGrainContext context) => (GrainConsumer)context.GetGrainExtension<IStreamExtension>();

    public async Task<DeliveryReply> DeliverAsync(Delivery delivery)
    {
        var id = delivery.Subscriber.Id;
        if (hasStaleState || attaching.Contains(id))
        {
            return new(DeliveryStatus.Busy);
        }

        if (!Receivers.ContainsKey(id) && context.GrainInstance is IStreamSubscriptionObserver observer)
        {
            var stream = new StreamName(delivery.Stream);
            var provider = context.ActivationServices.GetRequiredKeyedService<DurableStreamProvider>(stream.Provider);
            attaching.Add(id);
            try
            {
                await observer.OnSubscribed(new HandleFactory(provider, stream.Id, delivery.Subscriber));
            }
            catch (Exception exception) when (!hasLackedHandler)
            {
                hasLackedHandler = true;
                provider.Context.Logger.HandlerFailed(LogLevel.Warning, exception, Name, stream);
                throw;
            }
            finally
            {
                attaching.Remove(id);
            }
        }

        hasLackedHandler |= !Receivers.ContainsKey(id);
        return await ReceiveAsync(delivery);
    }

    /// <summary>A grain that is not global sees the subscriptions of its own cluster, and those of a cluster that is lost.</summary>
    public override async Task<IEnumerable<Subscriber>> ListAsync(DurableStreamProvider provider, StreamName stream)
    {
        if (FindImplicit(provider, stream) is { } own)
        {
            return [own];
        }

        var all = await provider.ListAsync(stream, Name);
        var isGlobal = context.GetComponent<Ownership>() is { IsOff: false };
        var running = provider.Silo!.View.Clusters;
        return all.Where(one => isGlobal || one.Cluster is null || one.Cluster == provider.Cluster || !running.Contains(one.Cluster));
    }

    /// <summary>After a failed write, memory has changes that the store lacks. A retry would skip the event or publish twice.</summary>
    public override void OnHandlerFailed(Exception exception)
    {
        var isStale = context.GetComponent<IStateOutbox>() is GrainOutbox { HasUnsavedChanges: true };
        if (isStale || exception is InconsistentStateException)
        {
            hasStaleState = true;

            // With the exception as the reason, Orleans would fail the queued calls instead of forwarding them.
            context.Deactivate(new(DeactivationReasonCode.ApplicationError, "A stream handler failed to write its state."));
        }
    }

    protected override Subscriber? FindImplicit(DurableStreamProvider provider, StreamName stream) =>
        Array.Find(provider.Implicit.Find(stream), one => one.Consumer == Name);

    protected override bool MayBeAwaited(Subscriber subscriber) =>
        !attaching.Contains(subscriber.Id) && (!subscriber.IsImplicit || hasLackedHandler);

    protected override void CheckAttachment(Position? from)
    {
        if (context.GrainId.IsSystemTarget())
        {
            throw new NotSupportedException("A grain service cannot subscribe on its own scheduler. Subscribe inside Task.Run.");
        }

        var isWorker = context.GrainInstance?.GetType().IsDefined(typeof(StatelessWorkerAttribute), inherit: true) == true;
        if (isWorker && (from is not null || context.GrainInstance is not IStreamSubscriptionObserver))
        {
            throw new InvalidOperationException(
                "A stateless worker has many activations, so it must implement IStreamSubscriptionObserver, and cannot pass a token.");
        }
    }

    private sealed class HandleFactory(DurableStreamProvider provider, StreamId stream, Subscriber subscriber)
        : IStreamSubscriptionHandleFactory
    {
        public StreamId StreamId => stream;

        public string ProviderName => provider.Name;

        public GuidId SubscriptionId => GuidId.GetGuidId(subscriber.Id);

        public StreamSubscriptionHandle<T> Create<T>() => new DurableHandle<T>(new(provider, stream), subscriber.Id, subscriber.IsImplicit);
    }
}
