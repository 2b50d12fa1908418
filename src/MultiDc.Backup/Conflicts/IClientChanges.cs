namespace MultiDc.Backup.Conflicts;

/// <summary>What clients have deleted since a restore of missing keys began. A condition on a write cannot detect a delete.</summary>
internal interface IClientChanges : IAsyncDisposable
{
    /// <summary>True if a client is already known to have deleted the key, even if it exists again.</summary>
    bool WasDeleted(ReadOnlyMemory<byte> key);

    /// <summary>Returns the rows of an applied batch that have brought back a key that a client had deleted.</summary>
    Task<BulkRow[]> FindRevivedAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken);
}
