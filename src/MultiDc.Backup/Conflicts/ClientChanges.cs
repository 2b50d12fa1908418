using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Begins to follow the deletes of clients.</summary>
internal static class ClientChanges
{
    private const int KeysOfPage = 1000;

    /// <summary>Follows the given keys, which have a common prefix, until the result is disposed.</summary>
    /// <exception cref="BackupException">The keyspace does not answer.</exception>
    public static async Task<IClientChanges> FollowAsync(
        SystemWork work, KeyspaceDescriptor keyspace, byte[] prefix, IEnumerable<ReadOnlyMemory<byte>> keys,
        CancellationToken cancellationToken)
    {
        if (keyspace.HasRegisters)
        {
            var registers = new RegisterChanges(keyspace);
            await registers.BeginAsync(work, keys.Chunk(KeysOfPage).ToAsyncEnumerable(), cancellationToken).ConfigureAwait(false);
            return registers;
        }

        var shards = new ShardChanges(work, keyspace, prefix);
        try
        {
            await shards.BeginAsync(keys, cancellationToken).ConfigureAwait(false);
            return shards;
        }
        catch
        {
            await shards.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
