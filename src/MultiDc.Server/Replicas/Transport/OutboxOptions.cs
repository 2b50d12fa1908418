using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>The limits for messages to another datacenter.</summary>
internal sealed record OutboxOptions
{
    /// <summary>About the memory of a frame without its messages.</summary>
    public const int FrameOverheadBytes = 160;

    /// <summary>The maximum number of waiting frames in one outbox. Further ones are dropped. Default: 16,384.</summary>
    public int MaxWaitingFrames { get; init; } = 16_384;

    /// <summary>
    /// The greatest size of the waiting and unconfirmed frames of all lanes together. Further ones are dropped. A silo takes it from
    /// its plan of memory. Default: by the heap's limit.
    /// </summary>
    public long MaxBytes { get; init; } = MemoryPlan.Of(ProcessMemory.Read(), new()).OutboxBytes;

    /// <summary>A parcel of this size takes no further frame. Default: 1 MiB.</summary>
    public int MaxParcelBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The maximum number of unconfirmed parcels, rounded down to a multiple of <see cref="ConfirmEvery"/>. Default: 256.
    /// </summary>
    public int MaxParcelsInFlight { get; init; } = 256;

    /// <summary>The receiver confirms one parcel in this many, and with it all earlier ones. Default: 8.</summary>
    public int ConfirmEvery { get; init; } = 8;

    /// <summary>A parcel counts as lost if it is not confirmed within this time. Default: 2 s.</summary>
    public TimeSpan ParcelTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How often each gateway is asked which replicas its silo runs. Default: 1 s.</summary>
    public TimeSpan RouteRefreshPeriod { get; init; } = TimeSpan.FromSeconds(1);
}
