using MultiDc.OrleansStreams.Core;

namespace MultiDc.Simulation.Streams;

/// <summary>The handlers of one activation or client. It uses the product's receivers as the provider's consumers do.</summary>
internal sealed class ModelConsumer(StreamWorld world, StreamProcess process, GrainId id, ApplicationGrain? grain)
{
    private readonly Dictionary<SubscriptionLedger, ModelHandler> handlers = [];

    public GrainId Id => id;

    public async Task SubscribeAsync(StreamLedger stream)
    {
        var subscription = stream.AddSubscription(id, process.Name);
        subscription.From = world.Random.OneIn(2) ? stream.PickToken() : null;
        var request = new StreamRequest.Subscribe(subscription.Subscriber, subscription.From);
        if ((await Attach(subscription).Receiver.RegisterAsync(process.Caller, request)).IsDone)
        {
            world.Note("Subscribed", subscription);
            subscription.IsWanted = !subscription.IsRemovedByOperator;
        }
        else
        {
            Detach(subscription);
        }
    }

    public async Task<bool> TryResumeAsync(SubscriptionLedger subscription, Position? from)
    {
        var request = new StreamRequest.Resume(subscription.Subscriber, from, world.NewId());
        subscription.Rewinds[request.RequestId] = from;
        return (await Attach(subscription).Receiver.RegisterAsync(process.Caller, request)).IsDone;
    }

    /// <summary>Leaves a subscription behind, which is then absent forever.</summary>
    public void Abandon(SubscriptionLedger subscription)
    {
        subscription.IsWanted = false;
        Detach(subscription);
    }

    public async Task<DeliveryReply> ReceiveAsync(SubscriptionLedger subscription, Delivery delivery)
    {
        var isAttached = handlers.ContainsKey(subscription);
        if (world.Now < subscription.AbsentUntil || !(isAttached || subscription.IsWanted))
        {
            return new(DeliveryStatus.NoHandler);
        }

        // A grain attaches its handler at the first delivery, as with IStreamSubscriptionObserver.
        if (!isAttached && world.Plan.RewindsOnActivation && grain is { Token.Number: > 0 }
            && !await TryResumeAsync(subscription, grain.Token))
        {
            Detach(subscription);
            return new(DeliveryStatus.Unreachable);
        }

        return await Attach(subscription).ReceiveAsync(delivery);
    }

    public Task<DeliveryProgress> FindProgressAsync(SubscriptionLedger subscription, long epoch) =>
        Task.FromResult(new DeliveryProgress(IsAnswered: true, handlers.GetValueOrDefault(subscription)?.Receiver.FindProgress(epoch)));

    public async Task RenewAsync()
    {
        while (true)
        {
            await Task.Delay(process.Provider.Options.ClientTimeout / 4, process.Clock);
            await Task.WhenAll(handlers.Values.Select(static one => one.Receiver).Where(static one => one.Cursor is not null)
                .Select(one => one.RegisterAsync(process.Caller, new StreamRequest.Subscribe(one.Subscriber, After: one.Cursor))));
        }
    }

    private ModelHandler Attach(SubscriptionLedger subscription) =>
        handlers.GetValueOrDefault(subscription) ?? (handlers[subscription] = new(world, process, subscription, grain));

    private void Detach(SubscriptionLedger subscription)
    {
        if (handlers.Remove(subscription, out var handler))
        {
            handler.Receiver.Handler = null;
        }
    }
}
