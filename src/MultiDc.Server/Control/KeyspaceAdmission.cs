using MultiDc.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Decides whether the ring takes one more keyspace. It never judges those that exist, so a system that is past a limit goes on. Pure.
/// </summary>
internal static class KeyspaceAdmission
{
    /// <summary>The most keyspaces of a system.</summary>
    public const int MaxKeyspaces = 1000;

    /// <summary>The most shards of all keyspaces together. Each replica takes memory, even if it is idle.</summary>
    public const int MaxShards = 16_384;

    /// <summary>
    /// The greatest size of the ring without its dropped keyspaces. The ring is one value. The rest of it is for these, and for silos: a
    /// ring that is full could not even list a new silo.
    /// </summary>
    public const int MaxRingBytes = KeyLimits.MaxValueBytes / 2;

    /// <summary>The limit that the ring would exceed with this keyspace. Null if none.</summary>
    public static Rejected? FindExcess(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        var problem = ring.Keyspaces.Length >= MaxKeyspaces
            ? $"the system has {ring.Keyspaces.Length} keyspaces; at most {MaxKeyspaces} are allowed"
            : DescribeExcess(ring, keyspace);
        return problem is null ? null : new(RejectionReason.LimitReached, $"keyspace '{keyspace.Name}' is not created: {problem}");
    }

    /// <summary>Which limit further shards would exceed. Null if none.</summary>
    public static string? DescribeExcess(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        var shards = ring.Keyspaces.Sum(static one => one.ShardCount + (one.Split?.ShardCount ?? 0));
        return shards + keyspace.ShardCount > MaxShards
                ? $"the system has {shards} shards, and would have {shards + keyspace.ShardCount}; at most {MaxShards} are allowed"
            : RingSnapshotJson.Serialize(ring with { Keyspaces = ring.Keyspaces.Add(keyspace), DroppedKeyspaces = [] }).Length
                is > MaxRingBytes and var bytes
                ? $"the list of keyspaces, with their split points, would have {bytes} bytes; at most {MaxRingBytes} are allowed"
            : null;
    }

    /// <summary>Refuses a keyspace that would count on a datacenter that was replaced.</summary>
    public static Rejected? FindReplaced(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        if (ring.FindReplaced(keyspace.Datacenters) is not { } replaced)
        {
            return null;
        }

        var places = ring.MoveToSuccessors(keyspace);
        var replicas = string.Join(',', places.Datacenters.Select(datacenter => $"{datacenter}={places.ReplicasIn(datacenter)}"));
        return new(
            RejectionReason.PreconditionFailed,
            $"keyspace '{keyspace.Name}' is not created, because datacenter {replaced.Name} was replaced by {replaced.Successor}. "
            + $"Name the other datacenters, as in --replicas {replicas}");
    }
}
