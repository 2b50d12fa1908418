using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Storage;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>The two ways in which grain code adds events to the outbox of its activation.</summary>
internal static class OutboxAccess
{
    public static void PublishWithNextWrite<T>(DurableStream<T> stream, T item)
    {
        var (grain, outbox) = Open(stream.Provider);
        var call = OutboxCall.RunningIn(grain);
        try
        {
            outbox.Add(stream.Name, stream.EncodeForOutbox(item), stream.Provider.Caller, stream.Provider.Context);
        }
        catch (Exception)
        {
            call?.NoteRefused();
            throw;
        }

        call?.NotePublished(outbox);
    }

    public static async Task WriteAsync(Func<Task> write, OutboxEvent[] events)
    {
        var (_, outbox) = Open(events[0].Provider);
        outbox.AddAll(events.Select(Prepare));
        var generation = outbox.Generation;
        var ticket = outbox.Ticket;
        try
        {
            await write();
        }
        catch (Exception) when (outbox.Generation == generation)
        {
            outbox.Fail();
            throw;
        }

        if (outbox.Generation == generation)
        {
            outbox.Fail();
            throw new InvalidOperationException(
                "The state was written without its events, because its grain storage has no outbox. Use a MultiDc grain storage with the "
                + "Application, Keyspace and connection of streams.");
        }

        // Orleans skips a clear that directly follows another one, which has then discarded these events.
        if (!ticket.IsTaken)
        {
            outbox.Fail();
            throw new InconsistentStateException(
                "The events were not published, because another call has cleared or read the grain's state at the same time. "
                + "Retry the call.");
        }
    }

    private static (StreamName, StreamEvent, StreamCaller, ProviderContext) Prepare(OutboxEvent one) =>
        (one.Stream, one.Encode(), one.Provider.Caller, one.Provider.Context);

    private static (IGrainContext Grain, GrainOutbox Outbox) Open(DurableStreamProvider provider)
    {
        if (provider.CurrentGrain is not { } grain || provider.States.FindOutbox(grain) is not { } outbox)
        {
            throw new InvalidOperationException(
                "The outbox must be used on the scheduler of a grain that has persistent state in a MultiDc grain storage, "
                + "with the Application, Keyspace and connection of streams. Transactional state and journals have no outbox.");
        }

        if (outbox.Deactivate is null)
        {
            // With the exception as the reason, Orleans would fail the queued calls instead of forwarding them.
            outbox.Deactivate = () => grain.Deactivate(new(DeactivationReasonCode.ApplicationError, "Stream events were not written."));
            grain.Deactivated.ContinueWith(_ => outbox.Close(), TaskScheduler.Current).Ignore();
        }

        return (grain, outbox);
    }
}
