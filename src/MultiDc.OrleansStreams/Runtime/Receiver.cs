using MultiDc.OrleansStreams.Core;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// The consumer's end of one subscription, in one activation or client. It takes one delivery at a time, and skips what it has already
/// handled, so that retries and a former owner of the stream cannot disturb the order.
/// </summary>
internal sealed class Receiver(StreamName stream, Subscriber subscriber, IEventHandler handler, TimeProvider time)
{
    // Other calls to the grain get their turn after this time.
    private static readonly TimeSpan TimeSlice = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private long epoch;
    private Position handled;
    private Position? reportedAsParked;
    private int rewinds;
    private bool isReceiving;

    public StreamName Stream => stream;

    public Subscriber Subscriber => subscriber;

    /// <summary>Null after the consumer has unsubscribed.</summary>
    public IEventHandler? Handler { get; set; } = handler;

    public bool HasHandledEvents { get; private set; }

    /// <summary>Null until the stream has said where the subscription is.</summary>
    public Position? Cursor
    {
        get
        {
            lock (gate)
            {
                return epoch == 0 ? null : handled;
            }
        }
    }

    /// <summary>The request that keeps a client's subscription. Null until the stream has said where it is.</summary>
    public StreamRequest.Subscribe? Renewal
    {
        get
        {
            lock (gate)
            {
                return epoch == 0 ? null : new(subscriber, After: handled) { Epoch = epoch };
            }
        }
    }

    /// <summary>The last handled event while a delivery of this epoch is in progress, and otherwise null.</summary>
    public Position? FindProgress(long ofEpoch)
    {
        lock (gate)
        {
            return isReceiving && epoch == ofEpoch ? handled : null;
        }
    }

    /// <summary>Sends a request that creates, renews or resumes the subscription. During a rewind, no event is handled.</summary>
    public async Task<StreamReply> RegisterAsync(StreamCaller caller, StreamRequest request)
    {
        var hold = request is StreamRequest.Resume { From: not null } ? 1 : 0;
        Interlocked.Add(ref rewinds, hold);
        var reply = await caller.CallAsync(stream, request);
        lock (gate)
        {
            if (reply.IsDone)
            {
                Follow(reply.Epoch, reply.Cursor);
            }

            Interlocked.Add(ref rewinds, -hold);
        }

        return reply;
    }

    public async Task<DeliveryReply> ReceiveAsync(Delivery delivery)
    {
        lock (gate)
        {
            if (isReceiving || rewinds > 0 || delivery.Epoch < epoch)
            {
                return new(DeliveryStatus.Busy);
            }

            Follow(delivery.Epoch, delivery.Cursor);
            isReceiving = true;
        }

        try
        {
            return await TryReportAsync(delivery) ? await HandleAsync(delivery) : new(DeliveryStatus.Busy);
        }
        finally
        {
            Volatile.Write(ref isReceiving, false);
        }
    }

    /// <summary>Calls <c>OnErrorAsync</c>. False if that must be retried.</summary>
    public async Task<bool> TryReportAsync(Exception problem)
    {
        if (Handler is not { } current)
        {
            return false;
        }

        try
        {
            await current.ReportAsync(problem);
            return true;
        }
        catch (Exception exception)
        {
            current.OnFailure(exception);
            return !Outages.IsOutage(exception);
        }
    }

    private async Task<bool> TryReportAsync(Delivery delivery)
    {
        if (delivery.Parked is { } first && !await TryReportParkedAsync([first, .. delivery.ParkedLater ?? []]))
        {
            return false;
        }

        if (delivery.LostThrough is { } lost && lost > Cursor)
        {
            var message = $"The events of stream '{stream}' up to {lost} were deleted before this subscription received them. "
                + "Delivery continues with the next event.";
            if (!await TryReportAsync(new DataNotAvailableException(message)))
            {
                return false;
            }

            Follow(delivery.Epoch, lost);
        }

        return true;
    }

    private async Task<bool> TryReportParkedAsync(Position[] unreported)
    {
        // An earlier attempt may have reported some of them.
        var reported = reportedAsParked is { } last ? Array.IndexOf(unreported, last) + 1 : 0;
        foreach (var parked in unreported.Skip(reported))
        {
            var message = $"Event {parked} of stream '{stream}' was parked, because it could not be handled. "
                + "Run 'multidc streams parked' to see it.";
            if (!await TryReportAsync(new StreamEventDeliveryFailureException(message)))
            {
                return false;
            }

            reportedAsParked = parked;
        }

        return true;
    }

    private async Task<DeliveryReply> HandleAsync(Delivery delivery)
    {
        var events = delivery.Events;
        var cursor = Cursor;
        var done = events.Count(one => one.Position <= cursor);
        var beganAt = time.GetTimestamp();
        while (done < events.Length && time.GetElapsedTime(beganAt) < TimeSlice && HandlerFor(delivery) is { } current)
        {
            var next = new ArraySegment<DeliveredEvent>(events, done, current.TakesBatches ? Delivery.CountBatch(events, done) : 1);
            try
            {
                await current.HandleAsync(next);
            }
            catch (Exception exception)
            {
                current.OnFailure(exception);
                var status = Outages.IsOutage(exception) ? DeliveryStatus.Interrupted : DeliveryStatus.Failed;
                return new(status, done, StreamLimits.Shorten(exception.ToString()))
                {
                    IsUnreadable = exception is UnreadableEventException,
                };
            }

            done += next.Count;
            HasHandledEvents = true;
            Follow(delivery.Epoch, events[done - 1].Position);
        }

        return new(DeliveryStatus.Handled, done);
    }

    // A handler may itself unsubscribe or rewind.
    private IEventHandler? HandlerFor(Delivery delivery)
    {
        lock (gate)
        {
            return rewinds == 0 && delivery.Epoch == epoch ? Handler : null;
        }
    }

    private void Follow(long otherEpoch, Position position)
    {
        lock (gate)
        {
            if (otherEpoch > epoch || (otherEpoch == epoch && position > handled))
            {
                epoch = otherEpoch;
                handled = position;
            }
        }
    }
}
