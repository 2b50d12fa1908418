namespace MultiDc.Server.Basics;

/// <summary>Bounds of one pump.</summary>
internal sealed record ReplicaPumpOptions
{
    /// <summary>The most Raft messages that wait; more are dropped and counted. Default: 4096.</summary>
    public int MaxWaitingMessages { get; init; } = 4096;

    /// <summary>The most callers' requests that wait; more are refused as overloaded. Default: 4096.</summary>
    public int MaxWaitingRequests { get; init; } = 4096;

    /// <summary>The most requests taken between two flushes, so that messages and ticks get their turn. Default: 512.</summary>
    public int MaxRequestsPerRound { get; init; } = 512;

    /// <summary>The most proposals whose fate is open; more are refused as overloaded. Default: 8192.</summary>
    public int MaxOpenProposals { get; init; } = 8192;

    /// <summary>The most reads that wait for a new leader's first commit; more are refused as overloaded. Default: 4096.</summary>
    public int MaxHeldReads { get; init; } = 4096;

    /// <summary>
    /// The time after which a caller that is refused as overloaded should try again. It is about the time that a full inbox takes. Default:
    /// 200 ms.
    /// </summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The log is compacted when it holds more than this in memory. Default: 8 MiB.</summary>
    public long CompactAfterBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>The log of a silent group is compacted when it holds more than this: all its members have it. Default: never.</summary>
    public long CompactSilentAfterBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// How many applied entries a compaction keeps, so that a follower that is a little behind needs no snapshot. Default: 1024.
    /// </summary>
    public int KeepEntries { get; init; } = 1024;

    /// <summary>Whether a full log is compacted without a flush if an earlier one covers all that can go. Default: false.</summary>
    public bool SkipsNeedlessFlushes { get; init; }

    /// <summary>The most bytes of one read from the backlog. Default: 1 MiB.</summary>
    public int BacklogPageBytes { get; init; } = 1024 * 1024;

    /// <summary>A larger backlog for an absent member is dropped if it has four times the size of the state. Default: 256 MiB.</summary>
    public long LargeBacklogBytes { get; init; } = 256 * 1024 * 1024;

    /// <summary>About how many bytes of rows travel in one snapshot chunk. Default: 256 KiB.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 * 1024;

    /// <summary>How many bytes of recent changes travel with a snapshot, for watches. Default: none.</summary>
    public int SnapshotHistoryBytes { get; init; }

    /// <summary>About how many bytes of watch history another replica fetches at a time. Default: 256 KiB.</summary>
    public int HistoryPageBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The greatest part of a snapshot that may be sent and not answered yet, in chunks. Default: 16, which is 4 MiB: 160 MB/s at a round
    /// trip of 25 ms.
    /// </summary>
    public int SnapshotWindowChunks { get; init; } = 16;

    /// <summary>
    /// If the answer to a chunk takes longer than the quickest one by more than this, less is sent at once. Default: 100 ms.
    /// </summary>
    public TimeSpan SnapshotMaxWait { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>A chunk gets one more attempt for so many bytes before it, up to five times as many. Default: 16 MiB.</summary>
    public int SnapshotBytesPerAttempt { get; init; } = 16 * 1024 * 1024;

    /// <summary>How long a follower may take over a chunk. Default: 5 s.</summary>
    public TimeSpan SnapshotChunkTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The number of attempts to send one chunk. Then the snapshot is given up. Default: 12, which takes a minute.</summary>
    public int SnapshotChunkAttempts { get; init; } = 12;

    /// <summary>
    /// True if a snapshot that is on its way goes on when another leader is elected. What it holds was committed, so it stays true. False
    /// if the new leader sends one from the beginning. Default: true.
    /// </summary>
    public bool FinishSnapshots { get; init; } = true;

    /// <summary>True if a leader reports the followers that are behind, and slows writers for them. Default: false.</summary>
    public bool PacesWriters { get; init; }

    /// <summary>A follower holds fewer committed entries than this back, to apply them together. Zero: none. Default: 64.</summary>
    public int ApplyTogetherEntries { get; init; } = 64;

    /// <summary>An apply takes no further entry when it has read this many rows. Then other pumps get the thread. Default: any.</summary>
    public int MaxRowsPerApply { get; init; } = int.MaxValue;

    /// <summary>True if an apply reads several rows at once, because the store is a round trip away. Default: false.</summary>
    public bool ReadsRowsTogether { get; init; }

    /// <summary>True if the end of each write wakes the pump, even if nothing follows from it. Default: false.</summary>
    public bool WakeForEveryWrite { get; init; }

    /// <summary>Where leaders should be, in order of preference; datacenters that are not named come last. Default: anywhere.</summary>
    public IReadOnlyList<DatacenterTag> PreferredLeaders { get; init; } = [];

    /// <summary>Breaks linearizability on purpose: any replica answers reads immediately. Only to see that the checkers notice.</summary>
    public bool UnsafeReadsWithoutReadIndex { get; init; }
}
