using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Follows the changes of clients in the keyspaces of one restore, until it is disposed.</summary>
internal sealed class ClientChanges(SystemWork work) : IAsyncDisposable
{
    private const int KeysOfPage = 1000;

    private readonly Dictionary<string, IClientChanges> byOrigin = [];

    public static void ReportGap(SystemWork work, KeyspaceDescriptor keyspace, string cause) => work.Progress.Notice(
        $"{keyspace.Name}: the restore cannot check for all concurrent deletes, because {cause}. If an application has deleted keys "
        + "since the restore began, they may be back");

    /// <summary>Follows a keyspace that the restore has created, from its first write on.</summary>
    public IClientChanges FollowNew(KeyspaceDescriptor keyspace)
    {
        if (keyspace.HasRegisters)
        {
            return Add(keyspace, new RegisterChanges(keyspace));
        }

        var shards = Add(keyspace, new ShardChanges(work, keyspace, default));
        shards.BeginAtCreation();
        return shards;
    }

    /// <summary>Follows all keys of a keyspace. If it already does, the position is ignored.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="position">See <see cref="IClientChanges.Position"/>. Null: the restore begins now.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="BackupException">The keyspace does not answer.</exception>
    public async Task<IClientChanges> FollowAsync(KeyspaceDescriptor keyspace, string? position, CancellationToken cancellationToken)
    {
        if (byOrigin.TryGetValue(keyspace.Origin, out var known))
        {
            return known;
        }

        if (keyspace.HasRegisters)
        {
            var used = position is null
                ? new RegisterScan(work, keyspace).ListAsync(null, null, cancellationToken)
                : AsyncEnumerable.Empty<ReadOnlyMemory<byte>[]>();
            return await FollowRegistersAsync(keyspace, used, cancellationToken).ConfigureAwait(false);
        }

        var keys = CommonMoment.KeyOfEachShard(keyspace).OfType<byte[]>().Select(static key => new ReadOnlyMemory<byte>(key));
        var shards = Add(keyspace, new ShardChanges(work, keyspace, default));
        await shards.BeginAsync(keys, position is null ? null : WatchToken.Parse(position), cancellationToken).ConfigureAwait(false);
        return shards;
    }

    /// <summary>Follows the given keys, which have a common prefix, from now on.</summary>
    /// <exception cref="BackupException">The keyspace does not answer.</exception>
    public async Task<IClientChanges> FollowAsync(
        KeyspaceDescriptor keyspace, byte[] prefix, IEnumerable<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken)
    {
        if (keyspace.HasRegisters)
        {
            var pages = keys.Chunk(KeysOfPage).ToAsyncEnumerable();
            return await FollowRegistersAsync(keyspace, pages, cancellationToken).ConfigureAwait(false);
        }

        var shards = Add(keyspace, new ShardChanges(work, keyspace, prefix));
        await shards.BeginAsync(keys, null, cancellationToken).ConfigureAwait(false);
        return shards;
    }

    public ValueTask StopFollowingAsync(KeyspaceDescriptor keyspace) =>
        byOrigin.Remove(keyspace.Origin, out var changes) ? changes.DisposeAsync() : ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var changes in byOrigin.Values)
        {
            await changes.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<IClientChanges> FollowRegistersAsync(
        KeyspaceDescriptor keyspace, IAsyncEnumerable<ReadOnlyMemory<byte>[]> pages, CancellationToken cancellationToken)
    {
        var registers = Add(keyspace, new RegisterChanges(keyspace));
        await registers.BeginAsync(work, pages, cancellationToken).ConfigureAwait(false);
        return registers;
    }

    private T Add<T>(KeyspaceDescriptor keyspace, T changes)
        where T : IClientChanges
    {
        byOrigin.Add(keyspace.Origin, changes);
        return changes;
    }
}
