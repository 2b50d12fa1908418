using System.Text.Json.Serialization;

namespace MultiDc.OrleansStreams.Core;

// These records are stored as JSON, so the names of their members are a format. Times are Unix milliseconds.

/// <summary>The summary of a stream. Every commit rewrites it.</summary>
internal sealed record StreamHead(string Stream)
{
    public Position Last { get; init; }

    /// <summary>The last event that retention has deleted.</summary>
    public Position Deleted { get; init; }

    /// <summary>The number of all events that the stream has had.</summary>
    public long Events { get; init; }

    public long DeletedEvents { get; init; }

    /// <summary>The size of all events that the stream has had.</summary>
    public long Bytes { get; init; }

    public long DeletedBytes { get; init; }

    /// <summary>No retained event is older.</summary>
    public long OldestAt { get; init; }

    public long LastAt { get; init; }

    /// <summary>The minute of the stream's mark. See <see cref="DueMinutes"/>. Null if it has none.</summary>
    public long? Due { get; init; }

    public ProducerReceipt[] Producers { get; init; } = [];

    public OutboxReceipt[] Outboxes { get; init; } = [];

    /// <summary>The implicit subscriptions that the application has removed, although their classes are still recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Guid[]? Unsubscribed { get; init; }

    [JsonIgnore]
    public bool IsEmpty => Deleted == Last;
}

/// <summary>The last call of a process that the stream has stored.</summary>
/// <param name="Id">The process.</param>
/// <param name="Sequence">The number of its call.</param>
/// <param name="Age">For how many seconds the stream has been active since.</param>
internal sealed record ProducerReceipt(Guid Id, long Sequence, int Age);

/// <summary>The entries of a grain's outbox that the stream has appended, and whose keys may still exist.</summary>
internal sealed record OutboxReceipt(string Source, string[] Entries);

/// <summary>Who gets the events of a subscription.</summary>
/// <param name="Id">The subscription.</param>
/// <param name="Consumer">The grain or the client's observer, as <c>type:key</c>.</param>
/// <param name="Cluster">Where an explicit subscription was made. Null for an implicit one.</param>
/// <param name="FilterData">The argument for the provider's stream filter.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Subscriber")]
internal sealed record Subscriber(
    [property: Id(0)] Guid Id, [property: Id(1)] string Consumer, [property: Id(2)] string? Cluster,
    [property: Id(3)] string? FilterData = null)
{
    [JsonIgnore]
    public bool IsImplicit => Cluster is null;

    [JsonIgnore]
    public bool IsClient => Consumer.StartsWith(GrainTypePrefix.ClientPrefix, StringComparison.Ordinal);

    [JsonIgnore]
    public int Length => Consumer.Length + (Cluster?.Length ?? 0) + (FilterData?.Length ?? 0);

    public static string NameOf(GrainId grain) => $"{StreamName.Escape(grain.Type.AsSpan())}:{StreamName.Escape(grain.Key.AsSpan())}";

    public GrainId ToGrainId()
    {
        var parts = Consumer.Split(':');
        return new(new GrainType(StreamName.Unescape(parts[0])), new IdSpan(StreamName.Unescape(parts[^1])));
    }
}

/// <summary>A subscription and its progress.</summary>
/// <param name="Subscriber">Who gets the events.</param>
/// <param name="Epoch">Increases with each rewind, so that both sides can ignore the calls and replies from before it.</param>
/// <param name="Cursor">The subscriber needs only the events after this position.</param>
internal sealed record SubscriptionRecord(Subscriber Subscriber, long Epoch, Position Cursor)
{
    /// <summary>How many of the stream's events precede the cursor. After a rewind, the first delivery corrects it.</summary>
    public long Events { get; init; }

    /// <summary>How many of the stream's bytes do not count as this subscriber's backlog.</summary>
    public long Bytes { get; init; }

    public bool IsAbsent { get; init; }

    /// <summary>Another cluster in which the same grain has resumed the subscription. It takes over if the first one is lost.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Standby { get; init; }

    /// <summary>The cluster from which the stream has moved the subscription, and to which it returns when that runs again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Home { get; init; }

    /// <summary>The request that caused the last rewind. A retry of it changes nothing.</summary>
    public Guid? Rewind { get; init; }

    /// <summary>The most recently parked events. A rewind skips them, or a consumer that rewinds on activation would never pass.</summary>
    public Position[] Parked { get; init; } = [];

    /// <summary>The first parked event about which the subscriber has yet to be told.</summary>
    public Position? Unreported { get; init; }
}

/// <summary>Describes a poison event.</summary>
internal sealed record ParkedHeader(
    string Stream, Guid Subscription, string Consumer, bool IsImplicit, Position Position, long At, string Error)
{
    /// <summary>The beginning of the event as JSON. Null if whoever parked it could not deserialize it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Content { get; init; }
}

internal sealed record ParkedEvent(ParkedHeader Header, StreamEvent Event);

/// <summary>Names the stream of a mark or of an outbox entry, because a key may contain only a hash of that name.</summary>
internal sealed record StreamAddress(string Stream);

/// <summary>A stream's mark says when it must be woken: in a minute of Unix time, or according to one of these values.</summary>
internal static class DueMinutes
{
    /// <summary>The stream should be active.</summary>
    public const long Now = 0;

    /// <summary>The stream has events only for absent subscribers.</summary>
    public const long AbsentSubscriber = 1;

    public const long First = 2;

    public static long Of(long unixMilliseconds) => Math.Max(First, unixMilliseconds / TimeSpan.MillisecondsPerMinute);
}
