using System.Collections.Concurrent;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>Decides whether a follower in this datacenter can answer sooner than the leader.</summary>
internal sealed class LocalFollowers(IDatacenterLinks links, TimeProvider time)
{
    // With more, the follower and the leader are not a quorum.
    private const int MaxReplicas = 3;

    private static readonly TimeSpan LeastGain = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan TimeAvoided = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ShardId, Abstention> avoided = new();

    /// <summary>Returns null if the request should only go to the leader.</summary>
    public ReplicaPlace? Find(ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReplicaPlace? leader)
    {
        if (leader is not { Datacenter: var leading } || leading == links.Local || replicas.Count > MaxReplicas || !IsFar(leading)
            || Names.IsSystemKeyspace(shard.Keyspace) || (avoided.TryGetValue(shard, out var abstention) && abstention.IsOn))
        {
            return null;
        }

        for (var i = 0; i < replicas.Count; i++)
        {
            if (replicas[i].Datacenter == links.Local)
            {
                return replicas[i];
            }
        }

        return null;
    }

    /// <summary>The shard's follower has not served a read, for example because it is behind.</summary>
    public void Avoid(ShardId shard) => avoided.GetOrAdd(shard, static (_, clock) => new(clock), time).Begin(TimeAvoided);

    private bool IsFar(DatacenterId leading)
    {
        if (!links.TryGetLink(leading, out var far) || !(far.Distance > LeastGain || far.IsRelayed) || !far.IsUp
            || !links.TryGetLink(links.Local, out var near) || !near.IsUp || near.IsRelayed)
        {
            return false;
        }

        // A relayed call has no measured distance, but passes through another silo anyway.
        return far.IsRelayed || far.Distance - near.Distance.GetValueOrDefault() > LeastGain;
    }
}
