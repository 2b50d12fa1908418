using System.Collections.Concurrent;

namespace MultiDc.Routing.Shards;

/// <summary>The replica that each shard's next request tries first. It is a guess that saves a redirect; nothing relies on it.</summary>
internal sealed class FirstReplicas
{
    private readonly ConcurrentDictionary<ShardId, ReplicaPlace> replicas = new();

    public ReplicaPlace? Get(ShardId shard) => replicas.TryGetValue(shard, out var replica) ? replica : null;

    public void Set(ShardId shard, ReplicaPlace replica)
    {
        // Check first, because it is nearly always known, and setting it would need a lock and memory.
        if (!replicas.TryGetValue(shard, out var known) || known != replica)
        {
            replicas[shard] = replica;
        }
    }

    /// <summary>Forgets the replica, unless another request has found a better one meanwhile.</summary>
    public void Forget(ShardId shard, ReplicaPlace replica) => replicas.TryRemove(KeyValuePair.Create(shard, replica));
}
