using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Shards;

/// <summary>All batchers of a router: those of each replica, and those that the replicas of a keyspace in a datacenter share.</summary>
internal sealed class Batchers(TimeSpan attemptTimeout, TimeProvider time, ILogger logger, ShardRouterMetrics? metrics)
{
    private readonly WriteKind writes = new(metrics);
    private readonly ReadKind reads = new(metrics);
    private readonly ConcurrentDictionary<ReplicaAddress, ReplicaBatchers> replicas = new();

    // Keyspaces do not share bundles, because one may commit within its datacenter, and another one far away.
    private readonly ConcurrentDictionary<(string Keyspace, DatacenterId Datacenter), BundleWay> ways = new();

    public ReplicaBatchers Of(ReplicaAddress replica) =>
        replicas.GetOrAdd(replica, static (replica, self) => self.Create(replica), this);

    private ReplicaBatchers Create(ReplicaAddress replica)
    {
        var way = ways.GetOrAdd(
            (replica.Shard.Keyspace, replica.Datacenter), _ => new(writes, reads, attemptTimeout, time, logger, metrics));
        if (replica.Shard.Number > 0 && !Names.IsSystemKeyspace(replica.Shard.Keyspace))
        {
            way.NoteSeveralShards();
        }

        return new(replica, way, writes, reads, time);
    }
}
