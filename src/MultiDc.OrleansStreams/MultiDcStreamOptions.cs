using MultiDc.OrleansProviders;

namespace MultiDc.OrleansStreams;

/// <summary>
/// The options of a stream provider in a silo. They are named like the provider, and should be the same in all silos. Streams use the
/// application, keyspace and connection of global grains, which default to those of the default grain storage.
/// </summary>
public sealed class MultiDcStreamOptions : MultiDcProviderOptions
{
    /// <summary>
    /// How long an event stays available for rewinding after it was published. An event that a subscriber still needs is kept longer.
    /// Default: 1 hour.
    /// </summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How many bytes a subscriber can fall behind before the stream's producers wait. An absent subscriber can fall 16 times as far
    /// behind. Default: 64 MiB, which is 1 GiB for an absent subscriber.
    /// </summary>
    public long MaxBacklogBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// If false, producers never wait for a subscriber that is unreachable or has no handler. It loses the events beyond
    /// <see cref="MaxBacklogBytes"/> instead, and is told when it returns. Default: true.
    /// </summary>
    public bool WaitForAbsentSubscribers { get; set; } = true;

    /// <summary>
    /// The age at which an event is deleted although an absent subscriber has not received it. The subscriber is told when it returns.
    /// Default: <see cref="Timeout.InfiniteTimeSpan"/>.
    /// </summary>
    public TimeSpan AbsentSubscriberRetention { get; set; } = Timeout.InfiniteTimeSpan;

    /// <summary>
    /// How long a stream without events and subscriptions keeps its last key, of about 450 bytes. Until then, a consumer that rewinds
    /// to a deleted event is told so. The range is 10 minutes to 366 days. Default: 30 days.
    /// </summary>
    public TimeSpan EmptyStreamRetention { get; set; } = TimeSpan.FromDays(30);

    /// <summary>
    /// How long the delivery of an event must fail before its subscription is reported as blocked, or before
    /// <see cref="ParkPoisonEvents"/> parks the event. Default: 1 minute.
    /// </summary>
    public TimeSpan PoisonTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// If true, an event that keeps failing is set aside, and later events overtake it. By default, it is retried until it succeeds or an
    /// operator parks it.
    /// </summary>
    public bool ParkPoisonEvents { get; set; }

    /// <summary>How long a stream without work stays in memory. Default: 1 minute.</summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(1);

    internal bool ExpiresUndeliveredEvents => AbsentSubscriberRetention != Timeout.InfiniteTimeSpan;

    /// <summary>Longer than a takeover, and shorter than the time for which producers retry.</summary>
    internal TimeSpan AbsenceTimeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>How long the subscription of a client lasts without a renewal.</summary>
    internal TimeSpan ClientTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>How often one silo looks for streams that have work.</summary>
    internal TimeSpan ScanPeriod { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>How often a stream that has a backlog but writes nothing checks whether an operator has changed it.</summary>
    internal TimeSpan ClaimCheckPeriod { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The size of each of a process's buffers.</summary>
    internal long BufferBytes { get; set; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32;

    /// <summary>With more active streams, idle ones leave memory early. This many take about a sixth of it.</summary>
    internal long CrowdedStreams { get; set; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (64 * 1024);

    /// <summary>It is not the application's own TimeProvider, which may be a fake one that stands still.</summary>
    internal TimeProvider Time { get; set; } = TimeProvider.System;

    internal Func<Guid> NewId { get; set; } = Guid.NewGuid;
}
