using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>When <c>/health/safe</c> lets Kubernetes take a silo of dc1.</summary>
public sealed class StopSafetyTests
{
    private static readonly DatacenterId Dc1 = new("dc1"), Dc2 = new("dc2"), Dc3 = new("dc3");

    [Fact]
    public void A_silo_may_stop_while_the_other_datacenters_are_whole()
    {
        Assert.Null(Obstacle(new()));
        Assert.Null(Obstacle(new() { Stopped = ["orders/1@dc1"], Leader = "dc2" }));
    }

    [Fact]
    public void None_may_while_a_replica_elsewhere_is_down_cut_off_or_behind()
    {
        Assert.Equal(
            "replicas of orders/1 are down, unreachable or behind, so all silos of dc1 are needed",
            Obstacle(new() { Stopped = ["orders/1@dc2"] }));
        Assert.NotNull(Obstacle(new() { Lost = ["dc3"] }));
        Assert.NotNull(Obstacle(new() { Broken = ["dc3"] }));
        Assert.NotNull(Obstacle(new() { Cut = ["dc2", "dc3"] }));
        Assert.NotNull(Obstacle(new() { Leader = null }));

        // The followers have not applied what was committed in the picture before.
        Assert.NotNull(StopSafety.FindObstacle(new Pictures().Take().After(new Pictures().Take()), Dc1));
    }

    [Fact]
    public void None_may_while_a_replica_fetches_its_watch_history() =>
        Assert.EndsWith("orders/0, orders/1 are fetching their watch history", Obstacle(new() { Fetching = "dc2" }));

    /// <summary>Otherwise no node could ever be drained.</summary>
    [Fact]
    public void A_shard_that_always_needs_this_datacenter_must_only_be_whole()
    {
        var local = new Pictures { Keyspaces = [new("cache", 1, [Dc1]), new("pair", 1, [Dc1, Dc2])] };
        Assert.Null(Obstacle(local));
        Assert.NotNull(Obstacle(local with { Stopped = ["pair/0@dc2"] }));
    }

    [Fact]
    public void A_shard_of_other_datacenters_does_not_count() =>
        Assert.Null(Obstacle(new() { Keyspaces = [new("far", 1, [Dc2, Dc3])], Stopped = ["far/0@dc2"] }));

    private static string? Obstacle(Pictures system) => StopSafety.FindObstacle(system.Take(), Dc1);
}
