using MultiDc.Client;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Streams;

namespace MultiDc.Simulation.Streams;

/// <summary>The application's handler behind one of the product's receivers. It can be slow or fail, and tells the ledger.</summary>
internal sealed class ModelHandler(StreamWorld world, StreamProcess process, SubscriptionLedger subscription, ApplicationGrain? grain)
    : IEventHandler
{
    private Delivery? current;
    private long epoch;
    private Position handled;

    public Receiver Receiver => field ??= new(subscription.Stream.Name, subscription.Subscriber, this, process.Clock);

    public bool TakesBatches => subscription.TakesBatches;

    public async Task<DeliveryReply> ReceiveAsync(Delivery delivery)
    {
        var isAlone = current is null;
        current ??= delivery;
        var reply = await Receiver.ReceiveAsync(delivery);
        if (isAlone)
        {
            current = null;
        }
        else if (reply.WasTaken)
        {
            world.Report("HandledInOrder", $"{subscription} has taken two deliveries at once");
        }

        return reply;
    }

    public async Task HandleAsync(ArraySegment<DeliveredEvent> events)
    {
        var delivery = current!;
        SentEvent[] sent = [.. events.Select(one => subscription.Stream.EventOf(one.Event))];
        if (delivery.Epoch < epoch || (delivery.Epoch == epoch && sent[0].Position <= handled))
        {
            world.Report("HandledInOrder", $"without a rewind, a handler of {subscription} gets {sent[0]} after {handled}");
        }

        if (world.Now < subscription.SlowUntil)
        {
            await process.Clock.SleepAsync(50, 3_000);
        }

        if (subscription.HangsBetween is var (from, until) && world.Now >= from && world.Now < until)
        {
            await Task.Delay(until - world.Now, process.Clock);
        }

        if (FindFailure(sent) is { } failure)
        {
            throw failure;
        }

        if (subscription.ForwardsTo is { } next && await grain!.ForwardAsync(sent, next) is { } notWritten)
        {
            throw new HandlerException("the state was not written", notWritten);
        }

        epoch = delivery.Epoch;
        handled = sent[^1].Position;
        Array.ForEach(sent, one => subscription.NoteHandled(epoch, one));
    }

    public Task ReportAsync(Exception problem)
    {
        if (FindFailure([]) is { } outage)
        {
            return Task.FromException(outage);
        }

        if (problem is DataNotAvailableException)
        {
            subscription.NoteLossReport(current!);
        }
        else
        {
            subscription.ReportedAsParked.UnionWith([current!.Parked!.Value, .. current.ParkedLater ?? []]);
        }

        return Task.CompletedTask;
    }

    public void OnFailure(Exception exception)
    {
        if (exception is not HandlerException)
        {
            world.Report("NoCrash", $"{exception}");
        }
    }

    private HandlerException? FindFailure(SentEvent[] events)
    {
        if (world.Now < subscription.OutageUntil)
        {
            return new("an outage", new MultiDcRejectedException(RejectionReason.Unavailable, "no leader"));
        }

        // If nothing is parked, only a fix of the application lets delivery continue.
        if (Array.Exists(events, static one => one.IsPoison) && (world.Plan.ParkPoisonEvents || !world.IsHealing))
        {
            return new("poison", null);
        }

        if (!TakesBatches && events is [{ FailsOnce: true } unlucky])
        {
            unlucky.FailsOnce = false;
            return new("a single failure", null);
        }

        return null;
    }

    // A stack trace is slow to format, and depends on what the JIT compiler has inlined.
    internal sealed class HandlerException(string message, Exception? cause) : InvalidOperationException(message, cause)
    {
        public override string ToString() => Message;
    }
}
