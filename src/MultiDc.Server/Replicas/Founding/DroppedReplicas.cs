using System.Collections.Concurrent;
using MultiDc.Ring;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Ends the replicas of dropped keyspaces in this silo's store. Each is first marked as dropped, durably and permanently, and then erased,
/// which also fences an opening that still runs. A later keyspace of the same name has shards with other names, so nothing of the old ones
/// can reach it. If a keyspace can still be restored, its replicas only end, and keep their data.
/// </summary>
internal sealed partial class DroppedReplicas(
    IReplicaStore store, ReplicaRecords records, ErasedReplicas erasures, RingView policies, ILogger<DroppedReplicas> logger)
{
    private readonly ConcurrentDictionary<ReplicaAddress, Lazy<Task<bool>>> ending = [];
    private readonly Lock sweeping = new();
    private RingVersion sweptFor;
    private Task sweep = Task.CompletedTask;

    /// <summary>Ends one replica. Concurrent callers share the work.</summary>
    /// <returns>
    /// True if the replica has ended, and is erased if its keyspace can never be restored. Otherwise, try again. False also if the keyspace
    /// is back.
    /// </returns>
    public async Task<bool> EndAsync(ReplicaAddress replica)
    {
        var work = ending.GetOrAdd(replica, replica => new(() => EndAloneAsync(replica)));
        try
        {
            return await work.Value;
        }
        finally
        {
            ending.TryRemove(new(replica, work));
        }
    }

    private async Task<bool> EndAloneAsync(ReplicaAddress replica)
    {
        try
        {
            // One ring decides everything. A keyspace that can be restored may be back in the next ring, but one that is erased never is.
            var ring = policies.Ring;
            if (!ring.HasErased(replica.Shard.Keyspace) && !await records.IsDroppedAsync(replica))
            {
                return ring.HasDropped(replica.Shard.Keyspace) && await RestAsync(replica, ring);
            }

            if (!await records.IsErasedAsync(replica))
            {
                await records.SetDroppedAsync(replica);
                await erasures.EraseAsync(replica);
                LogErased(logger, replica);
            }

            return true;
        }
        catch (Exception exception) when (exception is FencedException or StoreFullException or StoreUnavailableException or StoreCorruptedException)
        {
            LogNotErased(logger, replica, exception.Message);
            return false;
        }
    }

    // After this, neither an opening that still runs nor a restarted silo that knows only an earlier ring can take part.
    private async Task<bool> RestAsync(ReplicaAddress replica, RingSnapshot ring)
    {
        await records.SetRestingAsync(replica, ring.Version);
        await using var fence = await store.OpenAsync(new(replica.ToString()), null);

        // No budget counts the backlog of a replica that does not run, and nothing would free it when the disk fills.
        if (fence is { Backlog: { SizeBytes: > 0 } backlog, Recovered.Snapshot: var start })
        {
            await backlog.CompactToAsync(start, keepAfter: start.LastIncluded.Index);
        }

        return true;
    }

    /// <summary>Erases all replicas in the store whose keyspaces can never be restored, as far as this silo knows.</summary>
    /// <returns>True if all of them are erased.</returns>
    public async Task<bool> SweepAsync(CancellationToken cancellationToken)
    {
        var ring = policies.Ring;
        var isDone = true;
        foreach (var name in await store.ListReplicasAsync(cancellationToken))
        {
            if (ReplicaAddress.TryParse(name.Value, out var replica) && ring.HasDropped(replica.Shard.Keyspace)
                && !ring.IsKept(replica.Shard.Keyspace))
            {
                // If the replica was being stopped with an earlier ring, it has ended now, but still has its data.
                isDone &= ring.HasErased(replica.Shard.Keyspace) && await EndAsync(replica) && await records.IsErasedAsync(replica);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        return isDone;
    }

    /// <summary>Tries once after each drop to erase what it has left behind. Concurrent callers share the work.</summary>
    public Task MakeRoomAsync()
    {
        lock (sweeping)
        {
            var lastDrop = policies.Ring.LastDrop;
            if (lastDrop != sweptFor)
            {
                sweptFor = lastDrop;
                sweep = TrySweepAsync();
            }

            return sweep;
        }
    }

    private async Task TrySweepAsync()
    {
        try
        {
            await SweepAsync(CancellationToken.None);
        }
        catch (Exception exception)
        {
            LogNotSwept(logger, exception.Message);
        }
    }

    [LoggerMessage(1048, LogLevel.Debug, "Old shards are not erased before the new ones are filled: {Reason}")]
    private static partial void LogNotSwept(ILogger logger, string reason);

    [LoggerMessage(1043, LogLevel.Information, "Replica {Replica}: its keyspace was dropped; its data is erased")]
    private static partial void LogErased(ILogger logger, ReplicaAddress replica);

    [LoggerMessage(1044, LogLevel.Warning, "Replica {Replica}: its keyspace was dropped, but its data is not erased yet: {Reason}")]
    private static partial void LogNotErased(ILogger logger, ReplicaAddress replica, string reason);
}
