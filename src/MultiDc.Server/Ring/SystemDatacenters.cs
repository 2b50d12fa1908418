using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>
/// Compares keyspaces with the datacenters that belong to the system now: those in this silo's configuration, and those that operators
/// have added. A datacenter leaves the system when it is deleted from the configuration, but a keyspace may still have replicas there.
/// </summary>
internal sealed class SystemDatacenters(IDatacenterLinks links)
{
    /// <summary>
    /// True if the datacenter belongs to the system. The ring is asked, and not the connections, because these follow the ring later.
    /// </summary>
    public bool Has(RingSnapshot ring, DatacenterId datacenter) =>
        links.FoundingDatacenters.Contains(datacenter) || ring.AddedDatacenters.Any(added => added.Name == datacenter);

    /// <summary>All datacenters for which <see cref="Has"/> is true, sorted.</summary>
    public ImmutableArray<DatacenterId> List(RingSnapshot ring) =>
        [.. links.FoundingDatacenters.Union(ring.AddedDatacenters.Select(static added => added.Name)).Order()];

    /// <summary>
    /// True if this silo's datacenter was removed from the system, or is not added yet. Its own configuration cannot tell, for that always
    /// lists it. The ring has no trace of it then, and the datacenters of the system that have described it do not know it.
    /// </summary>
    public bool IsOutside(RingSnapshot ring)
    {
        if (ring.Members.Any(member => member.Datacenter == links.Local) || ring.AddedDatacenters.Any(added => added.Name == links.Local)
            || ring.AllGroups.Any(keyspace => keyspace.Datacenters.Contains(links.Local)))
        {
            return false;
        }

        // Before the first ring nobody is a member yet. Founders all know each other, and a newcomer must not write that ring.
        var knowsThis = (ring.Members.IsEmpty ? links.Datacenters : ring.Members.Select(static member => member.Datacenter).Distinct())
            .Select(datacenter => links.TryGetLink(datacenter, out var link) ? link.System : null).OfType<SystemDescription>()
            .Select(system => system.Datacenters.Contains(links.Local)).ToArray();
        return knowsThis.Contains(false) && (ring.Members.IsEmpty || !knowsThis.Contains(true));
    }

    /// <summary>
    /// Describes how the keyspace's witnesses differ from this silo's configuration. Null if they do not. A datacenter that left the system
    /// is neither a witness nor a full datacenter, so it does not count.
    /// </summary>
    public string? DescribeOtherWitnesses(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        var here = keyspace.Datacenters.Where(datacenter => Has(ring, datacenter)).ToArray();
        var created = here.Where(datacenter => !keyspace.Witnesses.IsDefault && keyspace.Witnesses.Contains(datacenter)).ToArray();
        var configured = here.Where(datacenter => links.Witnesses.Contains(datacenter)).ToArray();
        return created.SequenceEqual(configured)
            ? null : ShardDescriptor.DescribeOtherWitnesses("it was created with", [.. created], [.. configured]);
    }

    /// <summary>Describes why a dropped keyspace cannot be restored now. Null if it can.</summary>
    public string? DescribeWhyNotRestored(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        if (DescribeOtherWitnesses(ring, keyspace) is { } otherwise)
        {
            return $"keyspace '{keyspace.Name}': {otherwise}";
        }

        // While replicas change, nobody knows here which of them vote. It is enough if either all, or those that stay, have a majority.
        var staying = keyspace.Changed.Places;
        if (staying.Count(place => Has(ring, place.Datacenter)) > staying.Length / 2)
        {
            return null;
        }

        var places = keyspace.Places;
        var needed = (places.Length / 2) + 1;
        var left = places.Count(place => Has(ring, place.Datacenter));
        return left >= needed ? null
            : $"keyspace '{keyspace.Name}' could not be read or written: {left} of {places.Length} replicas of each shard are left, and "
                + $"{needed} are needed. The others are in {string.Join(", ", keyspace.Datacenters.Where(one => !Has(ring, one)))}, "
                + "which the system does not have any more. If the data there still exist, list it in MultiDc:Datacenters of all silos "
                + "again, restart them, and then restore the keyspace";
    }
}
