using System.Collections.Concurrent;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The subscriptions to which one activation or one client has attached handlers.</summary>
internal abstract class Consumer
{
    private const string NoHandler =
        "it has no handler. On activation, a grain must resume the handles from GetAllSubscriptionHandles instead of subscribing again";

    // Grains resume while they are activated, which must not have to wait for the failover of a stream.
    private static readonly TimeSpan ResumePatience = TimeSpan.FromSeconds(1);

    /// <summary>See <see cref="Subscriber.Consumer"/>.</summary>
    public abstract string Name { get; }

    protected ConcurrentDictionary<Guid, Receiver> Receivers { get; } = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>Attaches a handler to a new subscription, or to the consumer's implicit one, as Orleans does.</summary>
    public async Task<Subscriber> SubscribeAsync(
        DurableStreamProvider provider, StreamName stream, IEventHandler handler, Position? from, string? filterData)
    {
        if (FindImplicit(provider, stream) is { } own)
        {
            await ResumeAsync(provider, stream, own, handler, from);
            return own;
        }

        CheckAttachment(from);
        var subscriber = new Subscriber(provider.Context.Options.NewId(), Name, provider.Cluster, filterData);
        var receiver = Receivers[subscriber.Id] = new(stream, subscriber, handler, provider.Context.Time);
        if (await receiver.RegisterAsync(provider.Caller, new StreamRequest.Subscribe(subscriber, from)) is { IsDone: false } failure)
        {
            Detach(subscriber.Id);
            throw failure.ToException(stream);
        }

        return subscriber;
    }

    public async Task ResumeAsync(
        DurableStreamProvider provider, StreamName stream, Subscriber subscriber, IEventHandler handler, Position? from)
    {
        CheckAttachment(from);
        var former = Receivers.GetValueOrDefault(subscriber.Id);
        if (from is not null && subscriber.IsImplicit && former is { HasHandledEvents: true })
        {
            throw new InvalidOperationException(
                "An implicit subscription cannot resume from a token after this activation has handled events. Resume on activation.");
        }

        var receiver = former ?? (Receivers[subscriber.Id] = new(stream, subscriber, handler, provider.Context.Time));
        receiver.Handler = handler;
        if (from is null && (former is not null || !MayBeAwaited(subscriber)))
        {
            return;
        }

        var announced = AnnounceAsync(provider, receiver, from);
        if (from is null)
        {
            await Task.WhenAny(announced, Task.Delay(ResumePatience, provider.Context.Time));
        }
        else if (await announced is { Status: not (ReplyStatus.Done or ReplyStatus.NotFound) } reply)
        {
            if (former is null)
            {
                Detach(subscriber.Id);
            }

            throw reply.ToException(stream);
        }
    }

    /// <summary>The handler stays attached if the subscription could not be removed.</summary>
    public async Task UnsubscribeAsync(DurableStreamProvider provider, StreamName stream, Subscriber subscriber)
    {
        var receiver = Receivers.GetValueOrDefault(subscriber.Id);
        var handler = receiver?.Handler;
        receiver?.Handler = null;
        if (!subscriber.IsImplicit
            && await provider.Caller.CallAsync(stream, new StreamRequest.Unsubscribe(subscriber.Id)) is { IsDone: false } failure)
        {
            receiver?.Handler = handler;
            throw failure.ToException(stream);
        }

        Detach(subscriber.Id);
    }

    public virtual Task<Position?> FindProgressAsync(Guid subscription, long epoch) =>
        Task.FromResult(Receivers.GetValueOrDefault(subscription)?.FindProgress(epoch));

    public abstract Task<IEnumerable<Subscriber>> ListAsync(DurableStreamProvider provider, StreamName stream);

    public virtual void OnHandlerFailed(Exception exception)
    {
    }

    protected virtual Subscriber? FindImplicit(DurableStreamProvider provider, StreamName stream) => null;

    /// <summary>True if the stream may have paused delivery to this subscriber, and should hear that it has a handler now.</summary>
    protected virtual bool MayBeAwaited(Subscriber subscriber) => true;

    protected virtual void CheckAttachment(Position? from)
    {
    }

    protected Task<DeliveryReply> ReceiveAsync(Delivery delivery) =>
        Receivers.GetValueOrDefault(delivery.Subscriber.Id) is { Handler: not null } receiver
            ? receiver.ReceiveAsync(delivery)
            : Task.FromResult(new DeliveryReply(DeliveryStatus.NoHandler, Error: NoHandler));

    private async Task<StreamReply> AnnounceAsync(DurableStreamProvider provider, Receiver receiver, Position? from)
    {
        var id = receiver.Subscriber.Id;
        var request = new StreamRequest.Resume(receiver.Subscriber, from, provider.Context.Options.NewId());
        var reply = await receiver.RegisterAsync(provider.Caller, request);
        if (reply.Status == ReplyStatus.NotFound)
        {
            provider.Context.Logger.NotSubscribed(Name, id, receiver.Stream);
            await receiver.TryReportAsync(
                new FaultedSubscriptionException($"Stream '{receiver.Stream}' has no subscription {id} of {Name}. Subscribe again."));
            Detach(id);
        }

        return reply;
    }

    private void Detach(Guid id)
    {
        if (Receivers.TryRemove(id, out var receiver))
        {
            receiver.Handler = null;
        }
    }
}
