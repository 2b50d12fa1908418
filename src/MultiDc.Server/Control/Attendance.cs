using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;

namespace MultiDc.Server.Control;

/// <summary>Which datacenters must respond before an order may create new shards or acceptors.</summary>
internal static class Attendance
{
    /// <summary>Whether a datacenter responds. Within one Orleans cluster, a link is always up, so the membership tells.</summary>
    public static Func<DatacenterId, bool> Of(IDatacenterLinks links, ISiloTopology topology) => datacenter =>
        datacenter == links.Local || topology.SilosOf(datacenter).Count > 0
        || (links.TryGetLink(datacenter, out var link) && link is { IsUp: true, Gateways.Count: > 0 });

    /// <summary>For a creation, a reset or a split. Returns why the new groups could not begin to work now, or null if they can.</summary>
    public static string? FindShortfall(
        KeyspaceDescriptor keyspace, RingSnapshot ring, IDatacenterLinks links, Func<DatacenterId, bool> isUp)
    {
        // Witnesses are fewer than half of the replicas, so every majority includes one with data.
        var all = keyspace.Places.Length;
        var running = keyspace.Places.Count(place => isUp(place.Datacenter));
        var majority = (all / 2) + 1;
        if (running < majority)
        {
            var need = keyspace.HasRegisters
                ? $"new registers need {majority} of their {all} acceptors"
                : $"a new shard needs {majority} of its {all} replicas";
            return $"{DescribeAbsent(keyspace, isUp)}: {need} to begin";
        }

        var withIntroductions = Math.Min(all, ((all - 1) / 2) + 2);
        if (!keyspace.HasRegisters && running < withIntroductions && FoundingRule.FindReasonForIntroductions(ring, links) is { } reason)
        {
            return $"{DescribeAbsent(keyspace, isUp)}: a new shard needs {withIntroductions} of its {all} replicas to begin while {reason}";
        }

        return null;
    }

    /// <summary>For an order that needs every datacenter of the keyspace. Names those that do not respond. Null if all do.</summary>
    public static string? FindAbsent(KeyspaceDescriptor keyspace, Func<DatacenterId, bool> isUp) =>
        keyspace.Datacenters.All(isUp) ? null : DescribeAbsent(keyspace, isUp);

    private static string DescribeAbsent(KeyspaceDescriptor keyspace, Func<DatacenterId, bool> isUp) =>
        $"there is no answer from {string.Join(", ", keyspace.Datacenters.Where(datacenter => !isUp(datacenter)))}";
}
