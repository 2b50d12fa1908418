namespace MultiDc.Backup.Conflicts;

/// <summary>What clients have changed in one keyspace since a restore began. A condition on a write cannot detect a delete.</summary>
internal interface IClientChanges : IAsyncDisposable
{
    /// <summary>A word with which a resumed restore learns of the same deletes. Null if it cannot.</summary>
    string? Position { get; }

    /// <summary>True if the entry was written after the restore began.</summary>
    bool IsNew(KeyValueEntry entry);

    /// <summary>True if a client is already known to have deleted the key, even if it exists again.</summary>
    bool WasDeleted(ReadOnlyMemory<byte> key, KeyValueEntry? present);

    /// <summary>Returns the rows of an applied batch that have brought back a key that a client had deleted.</summary>
    Task<BulkRow[]> FindRevivedAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken);
}
