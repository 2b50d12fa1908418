using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Keyspaces that were created before datacenters left the system, or became witnesses, or stopped being witnesses.</summary>
public sealed class SystemDatacentersTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId South = new("south");
    private static readonly DatacenterId West = new("west");
    private static readonly KeyspaceDescriptor Full = new("k", 1, [East, South, West]);
    private static readonly KeyspaceDescriptor WestWitnesses = Full with { Witnesses = [West] };
    private static readonly RingSnapshot WestAdded = RingSnapshot.Empty.WithDatacenter(new(West, ["w1:30000"]));

    [Fact]
    public void A_keyspace_can_be_restored_while_a_majority_of_its_replicas_is_left()
    {
        Assert.Null(WhyNot(Full, [East, South, West]));
        Assert.Null(WhyNot(Full, [East, South]));
        Assert.Null(WhyNot(WestWitnesses, [East, South]));
        Assert.Null(WhyNot(Full, [East], WestAdded));
        Assert.Null(WhyNot(Full with { Replicas = [2, 2, 1] }, [East, West]));

        var why = WhyNot(Full, [East]);
        Assert.Contains("1 of 3 replicas of each shard are left, and 2 are needed. The others are in south, west", why);
        Assert.Contains("list it in MultiDc:Datacenters of all silos again", why);
        Assert.Contains("1 of 2 replicas", WhyNot(Full with { Datacenters = [East, West] }, [East]));
        Assert.Contains("2 of 4 replicas", WhyNot(Full with { Replicas = [2, 1, 1] }, [South, West]));
    }

    [Fact]
    public void A_keyspace_that_was_dropped_while_it_left_a_datacenter_is_restored_without_that_one()
    {
        var north = new DatacenterId("north");
        var replaced = Full.WithReplicas(new Dictionary<DatacenterId, int> { [West] = 0, [north] = 1 });
        Assert.Null(WhyNot(replaced, [East, South, north]));
        Assert.Null(WhyNot(replaced, [East, South, West]));
        Assert.Null(WhyNot(Full.WithReplicas(new Dictionary<DatacenterId, int> { [West] = 0 }), [East, South]));
        Assert.Contains("1 of 4 replicas of each shard are left, and 3 are needed", WhyNot(replaced, [East]));
    }

    [Fact]
    public void A_witness_never_becomes_a_full_datacenter_and_a_full_one_never_a_witness()
    {
        Assert.Null(WhyNot(WestWitnesses, [East, South, West], witness: West));
        Assert.Contains(
            "keyspace 'k': it was created with west as witness, but this silo is configured with no witness",
            WhyNot(WestWitnesses, [East, South, West]));
        Assert.Contains(
            "it was created with no witness, but this silo is configured with west as witness",
            WhyNot(Full, [East, South, West], witness: West));

        // It left the configuration as a witness, and was added as a full datacenter. The connection to it may come later.
        Assert.Contains("it was created with west as witness", WhyNot(WestWitnesses, [East, South], WestAdded));
    }

    [Fact]
    public void A_datacenter_that_the_system_does_not_know_is_outside_also_before_the_first_ring()
    {
        // East began alone. This is west, and south is another newcomer.
        var known = new Dictionary<DatacenterId, DatacenterId[]> { [East] = [East], [South] = [East, South, West] };
        var links = new FakeLinks(West, [West, East, South])
        {
            LinkTo = to => new FakeLink(to) { System = known.TryGetValue(to, out var there) ? new("system", [.. there], []) : null },
        };
        var (system, ofEast) = (new SystemDatacenters(links), RingSnapshot.Empty.WithMembersOf(East, [new("s", East, 1)]));
        Assert.True(system.IsOutside(RingSnapshot.Empty));
        Assert.True(system.IsOutside(ofEast));
        Assert.False(system.IsOutside(ofEast.WithDatacenter(new(West, ["w1:30000"]))));
        Assert.False(system.IsOutside(ofEast.WithKeyspace(Full)));

        known[East] = [East, South, West];
        Assert.False(system.IsOutside(RingSnapshot.Empty));
        Assert.False(system.IsOutside(ofEast));

        // A founder that is down says nothing.
        known.Remove(East);
        Assert.False(system.IsOutside(ofEast));
    }

    private static string? WhyNot(
        KeyspaceDescriptor keyspace, DatacenterId[] configured, RingSnapshot? ring = null, DatacenterId? witness = null) =>
        new SystemDatacenters(new FakeLinks(configured[0], configured) { Witnesses = witness is { } one ? [one] : [] })
            .DescribeWhyNotRestored(ring ?? RingSnapshot.Empty, keyspace);
}
