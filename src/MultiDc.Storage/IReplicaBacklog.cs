namespace MultiDc.Storage;

/// <summary>
/// The committed entries before the start of a replica's recovery. They stay on disk for members of the group that lack them. The backlog
/// survives a restart, and an opening does not read it. The installation of a snapshot empties it, and so do an erasure and
/// <see cref="IReplicaStorage.CompactToAsync"/>.
/// </summary>
public interface IReplicaBacklog
{
    /// <summary>The entry before the backlog's first one. If the backlog is empty, this is the start of the recovery.</summary>
    EntryId Start { get; }

    /// <summary>About how much disk space the backlog takes.</summary>
    long SizeBytes { get; }

    /// <summary>
    /// Does what <see cref="IReplicaStorage.CompactToAsync"/> does, under the same rules, but keeps a backlog. If the recovery already
    /// starts at <paramref name="to"/>, this only shortens the backlog. It works on a full disk.
    /// </summary>
    /// <param name="to">The metadata from which a recovery will start.</param>
    /// <param name="keepAfter">The entries after this index stay, as far as the store has them.</param>
    /// <param name="cancellationToken">Gives up.</param>
    ValueTask CompactToAsync(SnapshotMetadata to, LogIndex keepAfter, CancellationToken cancellationToken = default);

    /// <summary>Reads contiguous entries. It may run beside all other calls, and never makes the caller's thread wait for a disk.</summary>
    /// <param name="after">The index before the first entry to read.</param>
    /// <param name="maxBytes">The entries take at most this much, unless the first one is larger.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Null if the backlog does not have the entry after the index, or no longer.</returns>
    /// <exception cref="StoreCorruptedException">An entry is damaged or missing.</exception>
    ValueTask<BacklogPage?> ReadAsync(LogIndex after, long maxBytes, CancellationToken cancellationToken = default);
}

/// <summary>Entries of a backlog.</summary>
/// <param name="previous">The entry before them.</param>
/// <param name="entries">One or more contiguous entries.</param>
public sealed class BacklogPage(EntryId previous, IReadOnlyList<LogEntry> entries)
{
    /// <summary>The entry before them.</summary>
    public EntryId Previous => previous;

    /// <summary>One or more contiguous entries.</summary>
    public IReadOnlyList<LogEntry> Entries => entries;
}
