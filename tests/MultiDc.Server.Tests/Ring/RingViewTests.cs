using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Ring;

public sealed class RingViewTests
{
    private readonly MultiDcOptions options = new() { PreferredLeaderDatacenters = { "par" } };

    [Fact]
    public void A_keyspace_without_preferred_leaders_has_those_of_the_silo()
    {
        var policies = new RingView(Options.Create(options));
        Assert.Equal([GroupMembers.TagOf(new("par"))], policies.LeadersOf("k"));
        var ring = Ring();
        policies.Learn(ring);
        Assert.Equal([GroupMembers.TagOf(new("par"))], policies.LeadersOf("k"));
        policies.Learn(ring.WithChange("k", new() { PreferredLeaders = [new("fra"), new("ber")] }));
        Assert.Equal([GroupMembers.TagOf(new("fra")), GroupMembers.TagOf(new("ber"))], policies.LeadersOf("k"));

        // An older ring changes nothing.
        policies.Learn(ring);
        Assert.Equal(2, policies.LeadersOf("k").Count);
    }

    [Fact]
    public void Who_follows_the_datacenters_is_called_for_the_first_ring_too_because_one_may_have_been_removed_before()
    {
        var policies = new RingView(Options.Create(options));
        var calls = 0;
        using var watching = policies.WhenDatacentersChange(() => calls++);
        var ring = Ring();
        policies.Learn(ring);
        Assert.Equal(1, calls);
        policies.Learn(ring.WithChange("k", new() { MaxValueBytes = 3 }));
        Assert.Equal(1, calls);
    }

    [Fact]
    public void An_added_datacenter_has_a_replica_of_the_ring_only_if_the_ring_says_so()
    {
        var policies = new RingView(Options.Create(new MultiDcOptions { Datacenter = "west" }));
        Assert.True(policies.HasRingReplica);
        var ring = Ring().WithDatacenter(new(new("west"), ["w1:30000"]));
        policies.Learn(ring);
        Assert.False(policies.HasRingReplica);
        policies.Learn(ring = ring with { Version = new(ring.Version.Value + 1), RingShard = new(ShardId.Ring.Keyspace, 1, [new("par")]) });
        Assert.False(policies.HasRingReplica);
        policies.Learn(ring.WithReplicas(ShardId.Ring.Keyspace, new Dictionary<DatacenterId, int> { [new("west")] = 1 }));
        Assert.True(policies.HasRingReplica);
    }

    [Fact]
    public void Who_watches_is_called_when_its_keyspaces_leaders_change_and_not_otherwise()
    {
        var policies = new RingView(Options.Create(options));
        var calls = new List<string>();
        var k = policies.WhenLeadersChange("k", () => calls.Add("k"));
        using var other = policies.WhenLeadersChange("other", () => calls.Add("other"));
        var ring = Ring();
        policies.Learn(ring);
        policies.Learn(ring = ring.WithChange("k", new() { MaxValueBytes = 3 }));
        policies.Learn(ring = ring.WithChange("k", new() { PreferredLeaders = [new("par")] }));
        Assert.Empty(calls);
        policies.Learn(ring = ring.WithChange("k", new() { PreferredLeaders = [new("ber")] }));
        Assert.Equal(["k"], calls);
        k.Dispose();
        policies.Learn(ring.WithChange("k", new() { PreferredLeaders = [new("fra")] }));
        Assert.Equal(["k"], calls);
    }

    [Fact]
    public void Who_watches_is_called_when_the_places_of_its_keyspace_change_and_not_otherwise()
    {
        var policies = new RingView(Options.Create(options));
        var calls = new List<string>();
        using var k = policies.WhenPlacesChange("k", () => calls.Add("k"));
        using var other = policies.WhenPlacesChange("nobody", () => calls.Add("nobody"));
        var ring = Ring();
        policies.Learn(ring);
        Assert.Equal(["k"], calls);
        policies.Learn(ring.WithChange("k", new() { MaxValueBytes = 3 }));
        Assert.Equal(["k"], calls);
    }

    [Fact]
    public void A_limit_holds_as_soon_as_it_is_known()
    {
        var policies = new RingView(Options.Create(options));
        var put = new PutOperation("k"u8.ToArray(), new byte[4]);
        Assert.Null(policies.DescribeProblem("k", put));
        policies.Learn(Ring().WithChange("k", new() { MaxValueBytes = 3 }));
        Assert.NotNull(policies.DescribeProblem("k", put));
        Assert.Null(policies.DescribeProblem("other", put));
    }

    private static RingSnapshot Ring() => RingSnapshot.Empty.WithKeyspace(new("k", 1, [new("ber"), new("fra"), new("par")])).WithKeyspace(new("other", 1, [new("ber")]));
}
