using System.Collections.Immutable;

namespace MultiDc.Storage;

/// <summary>
/// The log of a replica after a write. Immutable, so that the accepted log and the durable one are just two references.
/// </summary>
internal sealed record MemoryLog(ulong Epoch, HardState HardState, SnapshotMetadata Start, ImmutableList<LogEntry> Entries)
{
    public MemoryBacklog Backlog { get; init; } = MemoryBacklog.EmptyAt(Start);

    public ulong StartIndex => Start.LastIncluded.Index.Value;

    public ulong LastIndex => StartIndex + (ulong)Entries.Count;

    public MemoryLog Append(ReplicaName replica, IReadOnlyList<LogEntry> entries)
    {
        if (entries.Count == 0)
        {
            return this;
        }

        var first = entries[0].Index.Value;
        for (var i = 0; i < entries.Count; i++)
        {
            Invariant.Require(entries[i].Index.Value == first + (ulong)i, "entries of one write are contiguous");
        }

        Invariant.Require(first > StartIndex, "entries that were compacted away are committed and never replaced");
        if (first > LastIndex + 1)
        {
            throw new LogGapException($"replica {replica}: an entry at {first} does not join a log that ends at {LastIndex}");
        }

        var kept = (int)(first - StartIndex - 1);
        return this with { Entries = Entries.RemoveRange(kept, Entries.Count - kept).AddRange(entries) };
    }

    public MemoryLog CompactTo(SnapshotMetadata to, LogIndex keepAfter)
    {
        var dropped = (int)(to.LastIncluded.Index.Value - StartIndex);
        Invariant.Require(dropped == 0 || Entries[dropped - 1].Id == to.LastIncluded, "the log is compacted to an entry it holds");
        var backlog = Backlog.Keep(Entries.GetRange(0, dropped), keepAfter);
        return this with { Start = to, Entries = Entries.RemoveRange(0, dropped), Backlog = backlog };
    }
}

/// <summary>One replica on a <see cref="MemoryDisk"/>. Guarded by the disk's gate.</summary>
internal sealed class MemoryReplica(ReplicaName name, MemoryLog founded)
{
    public ReplicaName Name { get; } = name;

    /// <summary>The log with all accepted writes.</summary>
    public MemoryLog Accepted { get; set; } = founded;

    /// <summary>The log that remains after a crash. Null if not even the creation of the replica is durable.</summary>
    public MemoryLog? Durable { get; set; }

    public MemoryRows State { get; set; } = MemoryRows.Empty;

    public MemoryRows DurableState { get; set; } = MemoryRows.Empty;

    public void RequireLatest(Epoch epoch)
    {
        if (Accepted.Epoch != epoch.Value)
        {
            throw new FencedException(Name, epoch, new Epoch(Accepted.Epoch));
        }
    }
}
