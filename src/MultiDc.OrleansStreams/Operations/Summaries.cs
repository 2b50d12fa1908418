using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>A stream as it is stored. Its cursors can be a second old.</summary>
internal sealed record StreamSummary(StreamHead Head, List<SubscriptionSummary> Subscriptions, long Parked)
{
    public StreamName Name => new(Head.Stream);

    public long RetainedEvents => Head.Events - Head.DeletedEvents;

    public long RetainedBytes => Head.Bytes - Head.DeletedBytes;

    public int Absent => Subscriptions.Count(static one => one.Record.IsAbsent);

    public SubscriptionSummary? Slowest => Subscriptions.MinBy(static one => one.Record.Cursor);

    public bool IsBehind => Parked > 0 || Subscriptions.Exists(static one => one.IsBehind);
}

internal sealed record SubscriptionSummary(StreamHead Head, SubscriptionRecord Record, long Parked)
{
    public Subscriber Subscriber => Record.Subscriber;

    /// <summary>The retained events that it has yet to handle. After a rewind, this is too low until the first delivery.</summary>
    public long Backlog => Record.Cursor < Head.Last && !Head.IsEmpty
        ? Math.Max(1, Head.Events - Math.Max(Record.Events, Head.DeletedEvents))
        : 0;

    public bool IsBehind => Parked > 0 || Backlog > 0 || Record.IsAbsent;

    public string Kind => Subscriber switch
    {
        { IsClient: true } => "client",
        { IsImplicit: true } => "implicit",
        _ => "explicit",
    };
}

/// <summary>A parked event with the stored name of its type, and the beginning of its content as text.</summary>
internal sealed record ParkedSummary(ParkedHeader Header, string Type, string Content)
{
    public static ParkedSummary Of(ParkedEvent parked) => new(
        parked.Header, StreamLimits.Shorten(EventPayload.TypeNameOf(parked.Event.Payload)),
        parked.Header.Content ?? StreamLimits.Shorten(EventPayload.TextOf(parked.Event.Payload, StreamLimits.ErrorLength + 1)));
}
