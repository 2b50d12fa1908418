using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Concurrency;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The extension through which an activation receives the events of all MultiDc stream providers.</summary>
internal sealed class GrainConsumer(IGrainContext context) : Consumer, IStreamExtension
{
    private const string NoLongerImplicit =
        "its class no longer subscribes to this namespace. If that is final, run 'multidc streams unsubscribe' with --class";

    private readonly HashSet<Guid> attaching = [];
    private bool hasLackedHandler;
    private bool? isWorker;

    public bool HasStaleState { get; private set; }

    public override string Name { get; } = Subscriber.NameOf(context.GrainId);

    private bool IsWorker =>
        (isWorker ??= context.GrainInstance?.GetType().IsDefined(typeof(StatelessWorkerAttribute), inherit: true)) == true;

    private WorkerDeliveries Workers => context.ActivationServices.GetRequiredService<WorkerDeliveries>();

    public static GrainConsumer Of(IGrainContext context) => (GrainConsumer)context.GetGrainExtension<IStreamExtension>();

    public async Task<DeliveryReply> DeliverAsync(Delivery delivery)
    {
        var id = delivery.Subscriber.Id;
        if (HasStaleState || attaching.Contains(id))
        {
            return new(DeliveryStatus.Busy);
        }

        if (!Receivers.ContainsKey(id) && context.GrainInstance is IStreamSubscriptionObserver observer)
        {
            var stream = new StreamName(delivery.Stream);
            if (context.ActivationServices.GetKeyedService<DurableStreamProvider>(stream.Provider) is not { } provider)
            {
                return new(DeliveryStatus.NoHandler, Error: $"its silo lacks the stream provider '{stream.Provider}'");
            }

            if (delivery.Subscriber.IsImplicit && FindImplicit(provider, stream) is null)
            {
                return new(DeliveryStatus.NoHandler, Error: NoLongerImplicit);
            }

            attaching.Add(id);
            try
            {
                await observer.OnSubscribed(new HandleFactory(provider, stream.Id, delivery.Subscriber));
            }
            catch (Exception exception)
            {
                // No event is at fault, so the subscriber becomes absent, and nothing is parked.
                provider.Context.Logger.HandlerFailed(hasLackedHandler ? LogLevel.Debug : LogLevel.Warning, exception, Name, stream);
                hasLackedHandler = true;
                return new(DeliveryStatus.Unreachable, Error: StreamLimits.Shorten(exception.Message));
            }
            finally
            {
                attaching.Remove(id);
            }
        }

        hasLackedHandler |= !Receivers.ContainsKey(id);
        if (IsWorker && Receivers.GetValueOrDefault(id) is { Handler: not null } receiver)
        {
            return await Workers.ReceiveAsync(receiver, delivery);
        }

        return await ReceiveAsync(delivery);
    }

    public override Task<Position?> FindProgressAsync(Guid subscription, long epoch) =>
        IsWorker ? Task.FromResult(Workers.FindProgress(subscription, epoch)) : base.FindProgressAsync(subscription, epoch);

    /// <summary>A grain that is not global sees the subscriptions of its own cluster, or else those of a cluster that is lost.</summary>
    public override async Task<IEnumerable<Subscriber>> ListAsync(DurableStreamProvider provider, StreamName stream)
    {
        if (FindImplicit(provider, stream) is { } own)
        {
            return [own];
        }

        var all = await provider.ListAsync(stream, Name);
        if (context.GetComponent<Ownership>() is not null)
        {
            return all;
        }

        var running = provider.Silo!.View.Clusters;
        var byCluster = all.ToLookup(one => one.Cluster ?? provider.Cluster);
        return byCluster.Contains(provider.Cluster)
            ? byCluster[provider.Cluster]
            : byCluster.FirstOrDefault(cluster => !running.Contains(cluster.Key))?.ToArray() ?? [];
    }

    /// <summary>After a failed write, memory has changes that the store lacks. A retry would skip the event or publish twice.</summary>
    public override void OnHandlerFailed(Exception exception)
    {
        if (context.ActivationServices.GetRequiredService<GrainStates>().MayBeStale(context, exception))
        {
            HasStaleState = true;
            (context.GetComponent<IStateOutbox>() as GrainOutbox)?.Abandon();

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

        if (IsWorker && (from is not null || context.GrainInstance is not IStreamSubscriptionObserver))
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
