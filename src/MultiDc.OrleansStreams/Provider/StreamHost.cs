using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Connects a stream's loop to Orleans.</summary>
internal sealed class StreamHost(StreamName name, Ownership ownership, DurableStreamProvider provider) : IStreamHost
{
    private readonly StreamId id = name.Id;
    private object? bindings;
    private Subscriber[] found = [];

    public bool IsOwner => ownership.IsValid;

    public IReadOnlyList<Subscriber> ImplicitSubscribers
    {
        get
        {
            if (provider.Implicit.Version is var current && current != bindings)
            {
                found = provider.Implicit.Find(name);
                bindings = current;
            }

            return found;
        }
    }

    public bool IsClusterRunning(string cluster) => provider.Silo!.View.Clusters.Contains(cluster);

    public void Deactivate(string reason)
    {
        if (ownership.TakesCalls)
        {
            ownership.Deactivate(reason, DeactivationReasonCode.ApplicationRequested);
        }
    }

    public bool ShouldDeliver(Subscriber subscriber, StreamEvent candidate)
    {
        try
        {
            return provider.Filter?.ShouldDeliver(id, provider.Codec.ItemOf<object>(candidate), subscriber.FilterData) ?? true;
        }
        catch (Exception exception)
        {
            provider.Context.Logger.FilterFailed(exception, name);
            return true;
        }
    }

    public async Task<DeliveryReply> DeliverAsync(Delivery delivery)
    {
        var subscriber = delivery.Subscriber;
        ImportContext(delivery);
        try
        {
            if (subscriber.IsClient)
            {
                return await provider.Grains.GetClient(subscriber.ToGrainId()).DeliverAsync(delivery);
            }

            if (subscriber.Cluster is { } cluster)
            {
                RequestContext.Set(StreamGrains.ClusterKey, cluster);
            }

            return await provider.Grains.GetConsumer(subscriber.ToGrainId()).DeliverAsync(delivery);
        }
        catch (TimeoutException timeout) when (!subscriber.IsClient)
        {
            // The call waits behind a slow one. A slow client would have answered that it is busy.
            return new(DeliveryStatus.Busy, Error: timeout.Message);
        }
        catch (Exception exception)
        {
            return new(DeliveryStatus.Unreachable, Error: exception.Message);
        }
    }

    // As in Orleans, call filters and the consumer's activation see the producer's request context.
    private void ImportContext(Delivery delivery)
    {
        try
        {
            // A client that lacks a type of the context could not read the call at all.
            if (!delivery.Subscriber.IsClient && delivery.Events is [{ Event.Context: not [] } first, ..])
            {
                provider.Codec.ImportContext(first.Event);
            }
        }
        catch (Exception exception)
        {
            // The consumer may know the types that this silo lacks. Otherwise it fails, and the event is parked.
            provider.Context.Logger.TaskFailed(LogLevel.Debug, name, "read a request context", exception.Message);
        }
    }
}
