namespace MultiDc.Storage;

/// <summary>Something that is wrong in a store.</summary>
/// <param name="Replica">The replica to which it belongs. Null if it belongs to none.</param>
/// <param name="Key">The key of the record, as LAYOUT.md writes it, or the name of a file.</param>
/// <param name="Problem">What is wrong.</param>
public sealed record StoreProblem(ReplicaName? Replica, string Key, string Problem);

/// <summary>The counts of a verification.</summary>
/// <param name="Replicas">The number of replicas.</param>
/// <param name="Entries">The number of log entries.</param>
/// <param name="Rows">The number of state rows.</param>
/// <param name="Records">The number of records that belong to no replica.</param>
/// <param name="AbandonedRows">
/// The number of rows of snapshots that were never installed, or of states that a snapshot has replaced. They are harmless, and dropped
/// when their replica opens.
/// </param>
/// <param name="Problems">The number of problems.</param>
public sealed record StoreVerification(int Replicas, long Entries, long Rows, long Records, long AbandonedRows, long Problems);

/// <summary>A record that belongs to no replica.</summary>
/// <param name="Name">The key of the record.</param>
/// <param name="Value">The value of the record.</param>
public sealed record StoreRecord(string Name, ReadOnlyMemory<byte> Value);

/// <summary>A replica in a stopped store.</summary>
/// <param name="Name">The name of the replica.</param>
/// <param name="Slot">The number of the replica in keys.</param>
/// <param name="Epoch">The epoch of the latest opening.</param>
/// <param name="Generation">The generation of the live rows.</param>
/// <param name="HardState">Term, vote and commit hint.</param>
/// <param name="LogStart">The last compacted entry, and its configuration.</param>
/// <param name="LastIndex">The index of the last entry. If the log is empty, the index in <paramref name="LogStart"/>.</param>
/// <param name="Applied">The index of the last applied entry.</param>
public sealed record StoredReplica(
    ReplicaName Name,
    uint Slot,
    Epoch Epoch,
    uint Generation,
    HardState HardState,
    SnapshotMetadata LogStart,
    LogIndex LastIndex,
    LogIndex Applied)
{
    /// <summary>How many entries up to <see cref="LogStart"/> an embedded store keeps for other members.</summary>
    internal ulong BacklogEntries { get; init; }

    /// <summary>About their size.</summary>
    internal long BacklogBytes { get; init; }

    /// <summary>Entries up to this index belong to no log, even after its start: an earlier release has erased around a backlog.</summary>
    internal ulong StaleUpTo { get; init; }
}

/// <summary>
/// Checks stored contents that the store does not understand. The calls come in key order: first all records, then the entries and rows of
/// one replica after the other.
/// </summary>
public interface IStoredContentCheck
{
    /// <summary>Returns what is wrong with a record that belongs to no replica. Null if it is correct.</summary>
    string? ProblemOf(StoreRecord record);

    /// <summary>
    /// Returns what is wrong with the payload of an entry. Null if it is correct. The store checks configurations itself.
    /// </summary>
    string? ProblemOf(ReplicaName replica, LogEntry entry);

    /// <summary>Returns what is wrong with a row of a state with this applied index. Null if it is correct.</summary>
    string? ProblemOf(ReplicaName replica, LogIndex applied, StateRow row);
}
