using System.Collections.Concurrent;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>Why a follower is avoided.</summary>
internal enum FollowerFault
{
    /// <summary>It has refused a read, for example because it is behind.</summary>
    Refused,

    /// <summary>It has not answered in time.</summary>
    Silent,

    /// <summary>The call has failed, or there is no connection.</summary>
    Failed,
}

/// <summary>Decides whether a follower in this datacenter can answer sooner than the leader.</summary>
internal sealed class LocalFollowers(IDatacenterLinks links, TimeProvider time, ShardRouterMetrics? metrics)
{
    // With more, the follower and the leader are not a quorum.
    private const int MaxReplicas = 3;

    private static readonly TimeSpan LeastGain = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan TimeAvoided = TimeSpan.FromSeconds(10);

    // A scan can be slow for reasons of its own, which must not turn gets and writes away.
    private readonly ConcurrentDictionary<(ShardId Shard, bool OnlyForScans), Abstention> avoided = new();

    /// <summary>Returns null if the request should only go to the leader.</summary>
    public ReplicaPlace? Find(ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReplicaPlace? leader, bool isScan = false)
    {
        if (leader is not { Datacenter: var leading } || leading == links.Local || replicas.Count > MaxReplicas || !IsFar(leading)
            || Names.IsSystemKeyspace(shard.Keyspace) || IsAvoided(shard, onlyForScans: false)
            || (isScan && IsAvoided(shard, onlyForScans: true)))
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

    /// <summary>Sends the shard's requests to its leader for a while.</summary>
    public void Avoid(ShardId shard, FollowerFault fault, bool onlyForScans = false)
    {
        var abstention = avoided.GetOrAdd((shard, onlyForScans), static (_, clock) => new(clock), time);
        if (!abstention.IsOn)
        {
            metrics?.CountAvoidedFollower(fault);
        }

        abstention.Begin(TimeAvoided);
    }

    public void NoteAnswer(bool isWrite) => metrics?.CountFollowerAnswer(isWrite);

    private bool IsAvoided(ShardId shard, bool onlyForScans) =>
        avoided.TryGetValue((shard, onlyForScans), out var abstention) && abstention.IsOn;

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
