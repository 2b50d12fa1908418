using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Control;

/// <summary>Decides whether a split may begin. Pure.</summary>
internal static class SplitAdmission
{
    public static Rejected Refuse(string keyspace, RejectionReason reason, string why) =>
        new(reason, $"keyspace '{keyspace}' is not split: {why}");

    /// <summary>What the ring alone has against it.</summary>
    public static Rejected? FindObstacle(RingSnapshot ring, KeyspaceDescriptor keyspace, KeyspaceDescriptor children, SplitOrder order)
    {
        var problem = ring.Keyspaces.FirstOrDefault(static one => one.Split is { Phase: not SplitPhase.Retired }) is { } busy
                ? $"one split runs at a time, and that of '{busy.Name}' has not ended"
            : keyspace.IsChangingReplicas ? "its replicas are changing. Wait for that"
            : keyspace.ShardCount == 1 && !order.FromOne
                ? "it has a single shard, so its applications may rely on one order of all changes, and on batches over any keys. "
                    + "If they do not, give --from-one"
            : null;
        return problem is not null ? Refuse(keyspace.Name, RejectionReason.PreconditionFailed, problem)
            : KeyspaceAdmission.DescribeExcess(ring, children) is { } excess
                ? Refuse(keyspace.Name, RejectionReason.LimitReached, $"with the old and the new shards, {excess}")
            : null;
    }

    /// <summary>Whether too few datacenters answer. An automatic split would add load during an outage, so it needs all of them.</summary>
    public static Rejected? FindAbsence(
        RingSnapshot ring, KeyspaceDescriptor keyspace, IDatacenterLinks links, Func<DatacenterId, bool> isUp, bool isAutomatic)
    {
        var why = Attendance.FindShortfall(keyspace, ring, links, isUp);
        if (isAutomatic && Attendance.FindAbsent(keyspace, isUp) is { } absent)
        {
            why = $"{absent}, and an automatic split waits for all datacenters";
        }

        return why is null ? null : Refuse(keyspace.Name, RejectionReason.Unavailable, why);
    }

    /// <summary>Whether the silos of a datacenter that has answered lack the space for the copy.</summary>
    public static Rejected? FindObstacle(KeyspaceDescriptor keyspace, long bytes, DatacenterId datacenter, ImmutableArray<SiloUsage> silos)
    {
        // The shards spread over the silos. PostgreSQL does not tell its space.
        var share = keyspace.FullDatacenters.Contains(datacenter) ? bytes * keyspace.ReplicasIn(datacenter) / silos.Length : 0;
        return silos.FirstOrDefault(silo => silo.DiskSpareBytes < share) is not { } full ? null : Refuse(
            keyspace.Name, RejectionReason.StoreFull,
            $"silo {full.Silo} needs {share} bytes for the copy, and has {Math.Max(0, full.DiskSpareBytes!.Value)} above its reserve");
    }
}
