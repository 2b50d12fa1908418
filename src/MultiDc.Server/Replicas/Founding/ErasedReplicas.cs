using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Erases replicas that this store will never open again, because their keyspace was dropped or they have moved away. The caller has marked
/// them as such, durably.
/// </summary>
internal sealed class ErasedReplicas(IReplicaStore store, ReplicaRecords records)
{
    // A replica may be opened again just before it is marked.
    private const int MaxAttempts = 3;

    /// <summary>Erases one replica. This also fences an opening that still runs.</summary>
    /// <exception cref="Exception">The store refuses it now. Try again later.</exception>
    public async Task EraseAsync(ReplicaAddress replica)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await store.EraseAsync(new(replica.ToString()));
                break;
            }
            catch (FencedException) when (attempt < MaxAttempts)
            {
            }
        }

        await records.SetErasedAsync(replica);
    }
}
