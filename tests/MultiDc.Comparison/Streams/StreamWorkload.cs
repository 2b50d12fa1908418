namespace MultiDc.Comparison.Streams;

/// <summary>What the producers of a turn do. Each waits for an acknowledgement before it sends again.</summary>
internal sealed record StreamWorkload(string Name, StreamOperation Operation)
{
    public static StreamWorkload ManyStreams { get; } = new("many-streams", StreamOperation.Publish) { IsForPeers = true };

    /// <summary>Workloads whose results are compared with each other are neighbours.</summary>
    public static IReadOnlyList<StreamWorkload> All { get; } =
    [
        new("put", StreamOperation.Put) { IsPaced = true },
        new("latency", StreamOperation.Publish) { IsPaced = true, IsForPeers = true },
        new("state-writes", StreamOperation.WriteState),
        ManyStreams,
        new("stuck", StreamOperation.Publish) { HasStuckConsumer = true },
        new("one-stream", StreamOperation.Publish) { SharesStream = true },
    ];

    /// <summary>There is only one producer, and it pauses after each acknowledgement.</summary>
    public bool IsPaced { get; init; }

    /// <summary>Orleans' providers run it too.</summary>
    public bool IsForPeers { get; init; }

    public int PayloadBytes { get; init; } = 256;

    public bool SharesStream { get; init; }

    /// <summary>An extra producer fills a stream whose handler does not return until the turn is over.</summary>
    public bool HasStuckConsumer { get; init; }
}

internal enum StreamOperation
{
    Publish,
    Put,
    WriteState,
}
