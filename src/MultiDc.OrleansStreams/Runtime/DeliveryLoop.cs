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
                if (FindRecentBatch() is { } recent)
                {
                    await DeliverAsync(recent);
                }
                else if (await ReadBatchAsync() is { } stored)
                {
                    await ReplayAsync(stored);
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

    private Batch NextBatch(Page page, int maxBytes) =>
        subscription.NextBatch(State.Head, page, maxBytes, host.ShouldDeliver, stream.Elapsed);

    // These two methods keep the page out of the loop's variables, which would hold it while the handler runs.
    private Batch? FindRecentBatch() =>
        State.Tail.Find(subscription.Record.Cursor, State.Head.Last) is { } page ? NextBatch(page, StreamLimits.PageBytes) : null;

    private async Task<Batch?> ReadBatchAsync()
    {
        var before = subscription.Record;
        var page = await stream.Replays.ReadAsync(before.Cursor, subscription.ReadAhead);
        if (page is null || !CanDeliver || subscription.Record.Epoch != before.Epoch)
        {
            return null;
        }

        return NextBatch(page, Provider.Delivering.HasRoom ? StreamLimits.PageBytes : StreamLimits.GuaranteedDeliveryBytes);
    }

    private async Task ReplayAsync(Batch batch)
    {
        var bytes = StreamEvent.SizeOf(batch.Covered.Select(static one => one.Event));
        Provider.Delivering.Take(bytes);
        try
        {
            await DeliverAsync(batch);
        }
        finally
        {
            Provider.Delivering.Release(bytes);
        }
    }

    private async Task DeliverAsync(Batch batch)
    {
        var subscriber = subscription.Subscriber;
        var reply = FindLocalOutcome(batch) ?? await new DeliveryCall(stream, subscription, host, batch).RunAsync();
        var wasAbsent = subscription.Record.IsAbsent;
        var wasBlocked = subscription.IsBlocked;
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
            await ParkAsync(park with { Content = host.Describe(park.Poison.Event) });
        }
        else if (!wasBlocked && subscription.IsBlocked)
        {
            Provider.Logger.Blocked(subscriber.Consumer, stream.Name, subscriber.Id, reply.Error);
        }
    }

    // Null if the consumer must be called.
    private DeliveryReply? FindLocalOutcome(Batch batch)
    {
        if (batch.FilterFailure is not { } failure)
        {
            return batch.Delivery.IsEmpty ? new(DeliveryStatus.Handled) : null;
        }

        var level = subscription.IsFailing ? LogLevel.Debug : LogLevel.Warning;
        Provider.Logger.FilterFailed(level, failure, stream.Name, subscription.Subscriber.Consumer);
        return new(DeliveryStatus.Refused, Error: StreamLimits.Shorten(failure.ToString()))
        {
            IsUnreadable = failure is UnreadableEventException,
        };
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
