namespace MultiDc.Backup.Shared;

/// <summary>Decides what happens to the rows of a <see cref="BulkWriter"/> whose keys others change. Calls can overlap.</summary>
internal interface IBulkConflicts
{
    /// <summary>
    /// Receives the rows of a batch in which some key has changed, and returns those to try again. It must not return a row unchanged if
    /// it received that row alone.
    /// </summary>
    Task<BulkRow[]> SelectRetriesAsync(BulkRow[] rows, ShardId shard, CancellationToken cancellationToken);

    /// <summary>Receives the rows of a batch that was applied. They count as written when it returns.</summary>
    Task ConfirmAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken);
}
