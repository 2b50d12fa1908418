using MultiDc.OrleansProviders.GlobalGrains;

namespace MultiDc.OrleansStreams.Core;

[GenerateSerializer, Immutable, Alias("MultiDc.Streams.DeliveredEvent")]
internal readonly record struct DeliveredEvent([property: Id(0)] Position Position, [property: Id(1)] StreamEvent Event);

/// <summary>One call from a stream to a consumer. This is a format on the wire.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Delivery")]
internal sealed record Delivery(
    [property: Id(0)] string Stream, [property: Id(1)] Subscriber Subscriber, [property: Id(2)] long Epoch,
    [property: Id(3)] Position Cursor, [property: Id(4)] DeliveredEvent[] Events) : IStreamDelivery
{
    /// <summary>If set, the events after the cursor and up to this one were deleted.</summary>
    [Id(5)]
    public Position? LostThrough { get; init; }

    /// <summary>The first event that was parked since the consumer last took a delivery.</summary>
    [Id(6)]
    public Position? Parked { get; init; }

    /// <summary>The events that were parked after that one. Null if there are none.</summary>
    [Id(7)]
    public Position[]? ParkedLater { get; init; }

    public bool IsEmpty => Events.Length == 0 && LostThrough is null && Parked is null;

    byte[] IStreamDelivery.FirstContext => Events is [var first, ..] ? first.Event.Context : [];

    /// <summary>Counts the consecutive events that have the same request context, which may name a user or a tenant.</summary>
    public static int CountBatch(DeliveredEvent[] events, int first) =>
        events.Skip(first).TakeWhile(one => one.Event.Context.AsSpan().SequenceEqual(events[first].Event.Context)).Count();

    IStreamDelivery IStreamDelivery.CutAtNextContext() => this with { Events = Events[..CountBatch(Events, 0)] };
}

internal enum DeliveryStatus
{
    /// <summary>No handler has failed. Events may be left over if the call has used up its time.</summary>
    Handled = 0,

    /// <summary>The handler has thrown an exception of its own.</summary>
    Failed = 1,

    /// <summary>The handler has failed because MultiDc or another silo was unavailable.</summary>
    Interrupted = 2,

    /// <summary>The consumer is there, but has not taken the call.</summary>
    Busy = 3,

    NoHandler = 4,
    Unreachable = 5,

    /// <summary>The consumer is running, but the call failed before it reached a handler, for example in a call filter.</summary>
    Refused = 6,
}

/// <summary>The outcome of a delivery, of which the first <paramref name="Handled"/> events are done.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.DeliveryReply")]
internal sealed record DeliveryReply(
    [property: Id(0)] DeliveryStatus Status, [property: Id(1)] int Handled = 0, [property: Id(2)] string Error = "")
{
    /// <summary>True if the failed event could not be deserialized as the subscription's type.</summary>
    [Id(3)]
    public bool IsUnreadable { get; init; }

    /// <summary>True if a handler has got the call, including its reports of lost and parked events.</summary>
    public bool WasTaken => Status is DeliveryStatus.Handled or DeliveryStatus.Failed or DeliveryStatus.Interrupted;
}

/// <summary>What a consumer says about a delivery that it has not answered.</summary>
/// <param name="IsAnswered">False if the consumer could not be asked.</param>
/// <param name="Handled">The last event that it has handled. Null if it is not working on a delivery of this subscription.</param>
internal readonly record struct DeliveryProgress(bool IsAnswered, Position? Handled = null);

/// <summary>A delivery, and the events that it covers, including those that the subscriber does not get.</summary>
internal sealed record Batch(Delivery Delivery, IReadOnlyList<StoredEvent> Covered, TimeSpan BeganAt)
{
    /// <summary>If set, the stream filter has thrown this for the only covered event, and there is nothing to send.</summary>
    public Exception? FilterFailure { get; init; }
}

/// <summary>All records that exist after some cursor and up to <paramref name="Through"/>.</summary>
internal sealed record Page(IReadOnlyList<EventRecord> Records, Position Through)
{
    /// <summary>The last event of a gap that directly follows the cursor. Null if nothing is missing there.</summary>
    public Position? FindLoss(Position cursor)
    {
        var previous = Records.FirstOrDefault(record => record.Key.Last > cursor)?.Start.Previous ?? Through;
        return previous > cursor ? previous : null;
    }

    /// <summary>The events after the cursor, up to the next gap.</summary>
    public List<StoredEvent> Take(Position cursor, int maxEvents, int maxBytes)
    {
        var taken = new List<StoredEvent>();
        var bytes = 0;
        foreach (var record in Records.Where(record => record.Key.Last > cursor))
        {
            if (taken is [.., var previous] && record.Start.Previous != previous.Position)
            {
                break;
            }

            for (var index = record.Key.Last.Number == cursor.Number ? cursor.Index + 1 : 0; index < record.Events.Count; index++)
            {
                taken.Add(record[index]);
                bytes += record.Events[index].Size;
                if (taken.Count == maxEvents || bytes >= maxBytes)
                {
                    return taken;
                }
            }
        }

        return taken;
    }
}
