using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Metadata;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Connects a stream's loop to Orleans.</summary>
internal sealed class StreamHost(StreamName name, Ownership ownership, DurableStreamProvider provider) : IStreamHost
{
    private readonly StreamId id = name.Id;
    private GrainBindings[]? classes;
    private ImplicitMatches found = new([], null);

    public bool IsOwner => ownership.IsValid;

    public TimeSpan ProgressPeriod => provider.Caller.Timeout / 2;

    public IReadOnlyList<Subscriber> ImplicitSubscribers => Matches.Subscribers;

    public string? UndecidedClass => Matches.UndecidedClass;

    private ImplicitMatches Matches
    {
        get
        {
            if (provider.Consumers.Classes is var current && current != classes)
            {
                found = provider.Implicit.Find(name, current);
                classes = current;
            }

            return found;
        }
    }

    public bool IsClusterRunning(string cluster) => provider.Silo!.View.Clusters.Contains(cluster);

    public IReadOnlyList<string> ClustersOf(Subscriber subscriber) => provider.Consumers.ClustersOf(subscriber.ToGrainId().Type);

    public bool IsInOwnCluster(Subscriber implicitSubscriber) => provider.Implicit.Find(name).Contains(implicitSubscriber);

    public void Deactivate(string reason)
    {
        if (ownership.TakesCalls)
        {
            ownership.Deactivate(reason, DeactivationReasonCode.ApplicationRequested);
        }
    }

    public bool ShouldDeliver(Subscriber subscriber, StreamEvent candidate) =>
        provider.Filter?.ShouldDeliver(id, provider.Codec.ItemOf<object>(candidate), subscriber.FilterData) ?? true;

    public string? Describe(StreamEvent parked)
    {
        try
        {
            return provider.Codec.Describe(parked);
        }
        catch (Exception exception)
        {
            provider.Context.Logger.TaskFailed(LogLevel.Debug, name, "describe a parked event", exception.Message);
            return null;
        }
    }

    public async Task<DeliveryReply> DeliverAsync(Delivery delivery)
    {
        // Orleans would log several errors for each attempt to place the grain.
        if (provider.Consumers.IsStopped(delivery.Subscriber))
        {
            return new(DeliveryStatus.Unreachable, Error: "no running silo has the consumer's class");
        }

        try
        {
            return await SendAsync(delivery);
        }
        catch (Exception exception)
        {
            // If the consumer answers a call without the event and its request context, these have caused the failure.
            if (delivery.Events is not [] && !Outages.IsOutage(exception)
                && await FindProgressAsync(delivery) is { IsAnswered: true, Handled: null })
            {
                return new(DeliveryStatus.Refused, Error: StreamLimits.Shorten(exception.ToString()));
            }

            // The call waits behind a slow one. A slow client would have answered that it is busy.
            var isBusy = exception is TimeoutException && !delivery.Subscriber.IsClient;
            return new(isBusy ? DeliveryStatus.Busy : DeliveryStatus.Unreachable, Error: exception.Message);
        }
    }

    public async Task<DeliveryProgress> FindProgressAsync(Delivery delivery)
    {
        var subscriber = delivery.Subscriber;
        try
        {
            var asked = subscriber.IsClient
                ? provider.Grains.GetClient(subscriber.ToGrainId()).FindProgressAsync(subscriber.Id, delivery.Epoch)
                : RouteTo(subscriber).FindProgressAsync(subscriber.Id, delivery.Epoch);
            return new(IsAnswered: true, await asked);
        }
        catch (Exception exception)
        {
            provider.Context.Logger.TaskFailed(LogLevel.Debug, name, $"ask {subscriber.Consumer} for its progress", exception.Message);
            return new(IsAnswered: false);
        }
    }

    // It is asynchronous, so that its request context ends with it.
    private async Task<DeliveryReply> SendAsync(Delivery delivery)
    {
        var subscriber = delivery.Subscriber;
        ImportContext(delivery);
        if (subscriber.IsClient)
        {
            return await provider.Grains.GetClient(subscriber.ToGrainId()).DeliverAsync(delivery);
        }

        return await RouteTo(subscriber).DeliverAsync(delivery);
    }

    // An implicit subscriber that is not global runs in the stream's cluster, unless only other clusters have its class.
    private IStreamExtension RouteTo(Subscriber subscriber)
    {
        var cluster = subscriber.Cluster;
        if (cluster is null && ClustersOf(subscriber) is [var best, ..])
        {
            cluster = best;
        }

        if (cluster is not null)
        {
            RequestContext.Set(StreamGrains.ClusterKey, cluster);
        }

        return provider.Grains.GetConsumer(subscriber.ToGrainId());
    }

    // As in Orleans, outgoing filters and the consumer's activation see the producer's request context.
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
            // The consumer may know the types that this silo lacks. It reads the context before its filters run, or else fails.
            provider.Context.Logger.TaskFailed(LogLevel.Debug, name, "read a request context", exception.Message);
        }
    }
}
