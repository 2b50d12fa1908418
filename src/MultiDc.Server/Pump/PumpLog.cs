namespace MultiDc.Server.Pump;

/// <summary>What a pump logs.</summary>
internal static partial class PumpLog
{
    [LoggerMessage(1000, LogLevel.Information, "Replica {Replica} leads in term {Term}")]
    public static partial void Leading(ILogger logger, ReplicaAddress replica, Term term);

    [LoggerMessage(1007, LogLevel.Information, "Replica {Replica} hands the leadership to {To}, a preferred datacenter")]
    public static partial void Moving(ILogger logger, ReplicaAddress replica, ReplicaPlace? to);

    // Of all replicas at once: the link tells the operator that the datacenter is gone.
    [LoggerMessage(
        1009, LogLevel.Debug, "Replica {Replica} waits no longer for its leader: datacenter {Datacenter} has closed its connections")]
    public static partial void Missed(ILogger logger, ReplicaAddress replica, DatacenterId datacenter);

    [LoggerMessage(
        1010, LogLevel.Debug, "Replica {Replica}: writes wait no longer for datacenter {Datacenter}, which has closed its connections")]
    public static partial void LeftOut(ILogger logger, ReplicaAddress replica, DatacenterId datacenter);

    [LoggerMessage(1012, LogLevel.Debug, "Replica {Replica} suspects its leader: datacenter {Datacenter} is late with its answers")]
    public static partial void Suspected(ILogger logger, ReplicaAddress replica, DatacenterId datacenter);

    [LoggerMessage(1013, LogLevel.Information, "Replica {Replica} hands the leadership over: its silo is degraded")]
    public static partial void LeavingDegradedSilo(ILogger logger, ReplicaAddress replica);

    [LoggerMessage(1001, LogLevel.Information, "Replica {Replica} leads no more; term {Term}, leader {Leader}")]
    public static partial void NotLeading(ILogger logger, ReplicaAddress replica, Term term, ReplicaPlace? leader);

    [LoggerMessage(1002, LogLevel.Information, "Replica {Replica} stopped: {Reason}: {Detail}")]
    public static partial void Stopped(ILogger logger, ReplicaAddress replica, PumpStopReason reason, string detail);

    [LoggerMessage(1003, LogLevel.Critical, "Replica {Replica} is broken and stays down; its files are kept")]
    public static partial void Broken(ILogger logger, ReplicaAddress replica, Exception exception);

    [LoggerMessage(1300, LogLevel.Critical, "Replica {Replica} stopped, because the process has no memory left in its heap of"
        + " {HeapMiB} MiB. Its data is intact: keep the store, give the silo more memory, and restart it")]
    public static partial void OutOfMemory(ILogger logger, ReplicaAddress replica, long heapMiB);

    [LoggerMessage(1008, LogLevel.Error, "Replica {Replica} stopped because of an unexpected error while its store was unavailable")]
    public static partial void Unexplained(ILogger logger, ReplicaAddress replica, Exception exception);

    [LoggerMessage(1780, LogLevel.Information, "Replica {Replica} drops the log after {Index}, which a member lacks: {Reason}")]
    public static partial void BacklogDropped(ILogger logger, ReplicaAddress replica, ulong index, string reason);

    [LoggerMessage(1781, LogLevel.Error, "Replica {Replica} sends a snapshot, because its backlog is damaged. Check the disk: {Problem}")]
    public static partial void BacklogDamaged(ILogger logger, ReplicaAddress replica, string problem);

    [LoggerMessage(1782, LogLevel.Information, "Replica {Replica} could not read its backlog, and tries again: {Reason}")]
    public static partial void BacklogUnavailable(ILogger logger, ReplicaAddress replica, string reason);

    [LoggerMessage(1783, LogLevel.Debug, "Replica {Replica} has the watch history after revision {After}. Its fetch ended as {Outcome}")]
    public static partial void HistoryFetched(ILogger logger, ReplicaAddress replica, Revision after, FetchOutcome outcome);

    [LoggerMessage(1784, LogLevel.Debug, "Replica {Replica} did not get watch history from {Peer}: {Reason}")]
    public static partial void HistoryNotSent(ILogger logger, ReplicaAddress replica, ReplicaPlace peer, string reason);

    [LoggerMessage(1785, LogLevel.Warning, "Replica {Replica} could not fetch its watch history, so old tokens cannot resume there")]
    public static partial void HistoryFetchFailed(ILogger logger, ReplicaAddress replica, Exception exception);

    [LoggerMessage(1014, LogLevel.Warning, "Replica {Replica} slows writes to {BytesPerSecond} bytes a second, so that {To} can catch up")]
    public static partial void Slowing(ILogger logger, ReplicaAddress replica, long bytesPerSecond, string to);

    [LoggerMessage(1004, LogLevel.Information, "Replica {Replica} installed a snapshot up to {LastIncluded}")]
    public static partial void SnapshotInstalled(ILogger logger, ReplicaAddress replica, EntryId lastIncluded);

    [LoggerMessage(1005, LogLevel.Information, "Replica {Replica} sends {To} a snapshot up to {LastIncluded}")]
    public static partial void SnapshotBegun(ILogger logger, ReplicaAddress replica, ReplicaPlace? to, EntryId lastIncluded);

    [LoggerMessage(1006, LogLevel.Information, "Replica {Replica}: the snapshot for {To} did not get through: {Reason}")]
    public static partial void SnapshotFailed(ILogger logger, ReplicaAddress replica, ReplicaPlace? to, string reason);

    [LoggerMessage(1011, LogLevel.Warning, "Replica {Replica} abandoned the rebuild of {To}, because clients wrote more than this silo"
        + " can retain ({Setting}, {MaxLogBytes}). The next snapshot begins in {Pause}")]
    public static partial void Overtaken(
        ILogger logger, ReplicaAddress replica, ReplicaPlace? to, string setting, long maxLogBytes, TimeSpan pause);
}
