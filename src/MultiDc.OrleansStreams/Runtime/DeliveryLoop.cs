using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Serves one subscription, one call at a time, until it has caught up or must pause. It never delays another.</summary>
internal sealed class DeliveryLoop(StreamLoop stream, Subscription subscription, IStreamHost host)
{
    private StreamState State => stream.State;

    private ProviderContext Provider => stream.Provider;

    private bool CanDeliver => stream.IsRunning && subscription.CanDeliver(State.Head, stream.Elapsed);

    public async Task RunAsync()
    {
        subscription.IsDelivering = true;
        try
        {
            while (CanDeliver)
            {
                if (State.Tail.Find(subscription.Record.Cursor, State.Head.Last) is { } recent)
                {
                    await DeliverAsync(NextBatch(recent));
                }
                else
                {
                    await ReplayAsync();
                }
            }
        }
        catch (Exception exception)
        {
            stream.LogFailure($"deliver to {subscription.Subscriber.Consumer}", exception);
            subscription.RetryLater(stream.Elapsed);
        }

        subscription.IsDelivering = false;
        if (subscription.HasWork(State.Head))
        {
            stream.Wake();
        }
    }

    private Batch NextBatch(Page page) => subscription.NextBatch(State.Head, page, host.ShouldDeliver, stream.Elapsed);

    private async Task ReplayAsync()
    {
        var reserved = Math.Min(StreamLimits.PageBytes, State.Head.Bytes - State.Head.DeletedBytes);
        if (!Provider.Replayed.TryTake(reserved))
        {
            subscription.RetryLater(stream.Elapsed);
            return;
        }

        try
        {
            var epoch = subscription.Record.Epoch;
            var page = await stream.Store.ReadAsync(subscription.Record.Cursor, State.Head, subscription.IsStalled);
            var used = page.Records.Sum(static record => record.Size);
            Provider.Replayed.Release(reserved - used);
            reserved = used;
            while (CanDeliver && subscription.Record.Epoch == epoch && subscription.Record.Cursor < page.Through)
            {
                await DeliverAsync(NextBatch(page));
            }
        }
        finally
        {
            Provider.Replayed.Release(reserved);
        }
    }

    private async Task DeliverAsync(Batch batch)
    {
        var subscriber = subscription.Subscriber;
        var reply = batch.Delivery.IsEmpty ? new(DeliveryStatus.Handled) : await host.DeliverAsync(batch.Delivery);
        var wasAbsent = subscription.Record.IsAbsent;
        var park = State.Acknowledge(subscription, batch, reply, stream.Elapsed);
        Provider.Metrics.Delivered.Add(reply.Handled, Provider.Tag);
        if (reply.WasTaken && batch.Delivery.LostThrough is { } lost)
        {
            Provider.Metrics.Gaps.Add(1, Provider.Tag);
            Provider.Logger.Missed(subscriber.Consumer, stream.Name, lost);
        }

        if (!wasAbsent && subscription.Record.IsAbsent)
        {
            // Clients usually end without unsubscribing.
            var level = subscriber.IsClient ? LogLevel.Debug : LogLevel.Warning;
            Provider.Logger.Absent(level, subscriber.Consumer, stream.Name, reply.Error);
        }

        if (park is not null)
        {
            await ParkAsync(park);
        }
    }

    private async Task ParkAsync(StreamRequest.Park park)
    {
        if (await stream.Store.CountParkedAsync(park.Subscription) >= StreamLimits.ParkedEvents)
        {
            var reason = $"{subscription.Subscriber.Consumer} already has {StreamLimits.ParkedEvents} parked events. Retry or discard them";
            Provider.Logger.TaskFailed(LogLevel.Warning, stream.Name, "park an event", reason);
        }
        else if ((await stream.HandleAsync(park)).IsDone)
        {
            Provider.Metrics.Parked.Add(1, Provider.Tag);
            Provider.Logger.Parked(park.Poison.Position, stream.Name, subscription.Subscriber.Consumer, park.Error);
        }
    }
}
