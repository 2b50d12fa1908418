using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>
/// Drops an index. Every step can be repeated. If a silo starts to declare the index meanwhile, its queries stay exact, because deleting a
/// key resets the tracker that the silo has installed.
/// </summary>
internal sealed class IndexRemoval(MultiDcKeyspace keyspace, GrainInspector inspector, IndexKeys keys)
{
    /// <summary>A drop cannot be undone without a rebuild, so it waits longer for a worker than a report does.</summary>
    public static readonly TimeSpan RequiredAbsence = 2 * IndexObservation.LongestHandover;

    /// <summary>Observes some indexes until a silo maintains each of them, or none has for long enough.</summary>
    public static async Task<List<IndexStatus>> ObserveAsync(
        GrainInspector inspector, Func<string, bool> isWanted, CancellationToken cancellationToken)
    {
        var observed = await inspector.ObserveIndexesAsync(
            one => !isWanted(one.Status.Id) || one.Status.Worker is not null || one.WithoutWorker >= RequiredAbsence,
            cancellationToken).ConfigureAwait(false);
        return [.. observed.Select(static one => one.Status).Where(status => isWanted(status.Id))];
    }

    /// <summary>Removes the trackers and then the keys. In the other order, writes would leave new marks.</summary>
    /// <returns>The number of entries, marks and records of progress that were deleted.</returns>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public async Task<long> RemoveAsync(CancellationToken cancellationToken)
    {
        await RequireRoomForWorkerAsync(cancellationToken).ConfigureAwait(false);

        // The shards of a split inherit their trackers, so only a pass that finds none is proof.
        while (await RemoveTrackersAsync(cancellationToken).ConfigureAwait(false))
        {
            await RequireNoWorkerAsync(cancellationToken).ConfigureAwait(false);
        }

        var deleted = await keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(keys.Prefix), cancellationToken).ConfigureAwait(false);
        await keyspace.WriteAsync(Do.Delete(keys.Audit), cancellationToken).ConfigureAwait(false);
        await keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(keys.AllAuditsOfBuilds), cancellationToken).ConfigureAwait(false);
        if (await RequireNoWorkerAsync(cancellationToken).ConfigureAwait(false) is { } restored)
        {
            await keyspace.TryDeleteAsync(keys.Worker, restored.ModifyRevision, cancellationToken).ConfigureAwait(false);
        }

        return deleted;
    }

    // A full shard refuses the worker key, whose absence then proves nothing. It refuses this batch too, which can never write.
    private async Task RequireRoomForWorkerAsync(CancellationToken cancellationToken)
    {
        try
        {
            await keyspace.BatchAsync([When.Absent(keys.Worker), When.Exists(keys.Worker)], [Do.Put(keys.Worker, "")], cancellationToken)
                .ConfigureAwait(false);
        }
        catch (MultiDcRejectedException full) when (full.Reason == RejectionReason.QuotaExceeded)
        {
            throw new MultiDcRejectedException(
                full.Reason,
                $"the index '{keys.Id}' was not dropped, because a silo that declares it could not report that. {full.Message}");
        }
    }

    // False if there were none.
    private async Task<bool> RemoveTrackersAsync(CancellationToken cancellationToken)
    {
        var all = await inspector.ReadShardsAsync(cancellationToken).ConfigureAwait(false);
        var tracking = all.Where(shard => shard.Trackers.ContainsKey(keys.Id)).ToArray();
        foreach (var some in tracking.Chunk(BatchOperation.MaxOperations))
        {
            await Task.WhenAll(some.Select(shard => keyspace.WriteAsync(RemovalFrom(shard), cancellationToken))).ConfigureAwait(false);
        }

        return tracking.Length > 0;
    }

    private TrackOperation RemovalFrom(ShardIndexes shard)
    {
        var key = KeyspaceShards.FindKeyIn(shard.Keyspace, shard.Number, keys.Progress);
        return new(Encoding.UTF8.GetBytes(key), TrackerStep.Remove, shard.Trackers[keys.Id].Index);
    }

    // Returns a worker key that does not expire, and so has no worker.
    private async Task<KeyValueEntry?> RequireNoWorkerAsync(CancellationToken cancellationToken)
    {
        var entry = await keyspace.WithReadLevel(ReadLevel.Linearizable).GetEntryAsync(keys.Worker, cancellationToken)
            .ConfigureAwait(false);
        if (entry is { Lease.IsNone: false })
        {
            throw new MultiDcRejectedException(
                RejectionReason.PreconditionFailed,
                $"a silo began to declare the index '{keys.Id}' while it was being dropped. That silo will build it again");
        }

        return entry;
    }
}
