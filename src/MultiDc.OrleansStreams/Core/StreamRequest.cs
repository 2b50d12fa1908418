namespace MultiDc.OrleansStreams.Core;

/// <summary>Something that a stream is asked to do. Each request can be retried. Those with an alias are a format on the wire.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Request")]
internal abstract record StreamRequest
{
    /// <summary>Appends events, unless the stream already has this call of the producer, or a later one.</summary>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Publish")]
    public sealed record Publish(
        [property: Id(0)] Guid Producer, [property: Id(1)] long Sequence, [property: Id(2)] StreamEvent[] Events) : StreamRequest;

    /// <summary>Creates a subscription, or renews it if it exists. By default, it starts with the next event.</summary>
    /// <param name="Subscriber">Who gets the events.</param>
    /// <param name="From">The first event to deliver.</param>
    /// <param name="After">In a client's renewal: where to continue if the subscription has expired.</param>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Subscribe")]
    public sealed record Subscribe(
        [property: Id(0)] Subscriber Subscriber, [property: Id(1)] Position? From = null, [property: Id(2)] Position? After = null)
        : StreamRequest
    {
        /// <summary>In a client's renewal: the epoch that it follows. A client of 0.6.0 leaves it zero.</summary>
        [Id(3)]
        public long Epoch { get; init; }
    }

    /// <summary>Says that a handler is attached, and rewinds if <paramref name="From"/> is set.</summary>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Resume")]
    public sealed record Resume(
        [property: Id(0)] Subscriber Subscriber, [property: Id(1)] Position? From, [property: Id(2)] Guid RequestId) : StreamRequest;

    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Unsubscribe")]
    public sealed record Unsubscribe([property: Id(0)] Guid Subscription) : StreamRequest;

    /// <summary>Lists the subscriptions of one consumer, or of all.</summary>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.List")]
    public sealed record ListSubscribers([property: Id(0)] string? Consumer) : StreamRequest;

    /// <summary>Moves the entries of a grain's outbox to the stream.</summary>
    /// <param name="Source">The tag of the grain.</param>
    /// <param name="After">No entry up to this one is left, so the scan need not pass their tombstones.</param>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Collect")]
    public sealed record Collect([property: Id(0)] string Source, [property: Id(1)] string? After = null) : StreamRequest
    {
        /// <summary>The revision of the last write with new entries. Zero if it is not known.</summary>
        [Id(2)]
        public ulong Revision { get; init; }
    }

    /// <summary>Activates the stream. If silos have come or gone, it also tries its absent subscribers again.</summary>
    [GenerateSerializer, Immutable, Alias("MultiDc.Streams.Wake")]
    public sealed record Wake([property: Id(0)] bool HaveSilosChanged) : StreamRequest;

    public sealed record AppendOutbox(OutboxReceipt Receipt, StreamEvent[] Events) : StreamRequest;

    public sealed record Park(Guid Subscription, long Epoch, StoredEvent Poison, string Error, string? Content = null) : StreamRequest;

    /// <summary>Deletes as many of these oldest records as retention allows.</summary>
    public sealed record Delete(RecordKey[] Oldest) : StreamRequest;
}

internal enum ReplyStatus
{
    Done = 0,
    NotFound = 1,
    Full = 2,
    LimitExceeded = 3,
    Unavailable = 4,

    /// <summary>The only failure after which the request may have taken effect.</summary>
    Unknown = 5,
}

[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Reply")]
internal sealed record StreamReply([property: Id(0)] ReplyStatus Status, [property: Id(1)] string Detail = "")
{
    public static StreamReply Done { get; } = new(ReplyStatus.Done);

    /// <summary>True for a failure that a retry cannot fix.</summary>
    [Id(2)]
    public bool IsPermanent { get; init; }

    [Id(3)]
    public long Epoch { get; init; }

    [Id(4)]
    public Position Cursor { get; init; }

    [Id(5)]
    public Subscriber[]? Subscribers { get; init; }

    /// <summary>True if the stream is full until a subscriber catches up, which can take any time.</summary>
    [Id(6)]
    public bool IsBacklogged { get; init; }

    public bool IsDone => Status == ReplyStatus.Done;

    public static StreamReply OverLimit(string detail) => new(ReplyStatus.LimitExceeded, detail) { IsPermanent = true };

    public MultiDcStreamException ToException(StreamName stream)
    {
        if (Status == ReplyStatus.Unknown)
        {
            return new StreamOutcomeUnknownException($"It is unknown whether the change to stream '{stream}' was stored: {Detail}");
        }

        var reason = Status switch
        {
            ReplyStatus.Full => StreamRejectionReason.Full,
            ReplyStatus.LimitExceeded => StreamRejectionReason.LimitExceeded,
            _ => StreamRejectionReason.Unavailable,
        };
        return new StreamRejectedException(reason, $"Nothing was stored in stream '{stream}': {Detail}");
    }
}
