namespace MultiDc.OrleansStreams.Core;

/// <summary>The fixed limits. Together they keep every value and every batch within the limits of the store.</summary>
internal static class StreamLimits
{
    public const int PublicationBytes = 1_000_000;
    public const int StreamIdBytes = 1024;
    public const int ProviderNameLength = 128;
    public const int Subscriptions = 10_000;

    /// <summary>The consumer's id and the filter data together, in characters.</summary>
    public const int SubscriptionLength = 16_384;

    public const int Producers = 4096;
    public const int ParkedEvents = 1000;
    public const int ErrorLength = 2000;
    public const int EventsPerDelivery = 100;
    public const int RecordsPerDeletion = 100;
    public const int StreamsPerWrite = 64;

    /// <summary>An absent subscriber can fall this many times further behind than a slow one, so that producers outlast it.</summary>
    public const int AbsentBacklogFactor = 16;

    /// <summary>How many grains' outboxes a stream reads at a time.</summary>
    public const int OpenOutboxes = 128;

    public const int OutboxEntriesPerCommit = 32;

    /// <summary>A read or a delivery ends with the record or event that reaches this size.</summary>
    public const int PageBytes = 256 * 1024;

    /// <summary>Every subscriber can get a delivery of this size, however much memory slow subscribers are holding.</summary>
    public const int GuaranteedDeliveryBytes = 4 * 1024;

    /// <summary>Null if events of this size can be published together.</summary>
    public static StreamReply? CheckPublication(long bytes) => bytes <= PublicationBytes ? null : StreamReply.OverLimit(
        $"the event or batch has {bytes} bytes, including its request context; at most {PublicationBytes} are allowed");

    public static string Shorten(string text) =>
        text.Length <= ErrorLength ? text : string.Concat(text[..ErrorLength].EnumerateRunes()) + "...";
}
