using MultiDc.Server.Diagnostics;
using MultiDc.Web.Console;

namespace MultiDc.Web.Tests.Diagnostics;

public sealed class ServiceStateTests
{
    // The followers of these pictures lag for good. So the picture before has no leader, and nothing is required of them.
    private static readonly SystemPicture Start = new Pictures { Leader = null, At = Pictures.Noon.AddSeconds(-1) }.Take();

    [Theory]
    [InlineData("", "Safe")]
    [InlineData("dc3", "NoReserve")]
    [InlineData("dc2 dc3", "Down")]
    public void The_state_follows_the_lost_datacenters_at_the_first_look(string lost, string state)
    {
        var overview = OverviewOf(new Pictures { Lost = lost.Split(' ') }.Take().After(Start));
        Assert.Equal((state, false), (overview.State.ToString(), overview.IsAsBuilt));
    }

    [Fact]
    public void One_datacenter_has_no_reserve_as_it_was_built()
    {
        var alone = new Pictures { Datacenters = [new("dc1")], Keyspaces = [new("orders", 2, [new("dc1")])] };
        var overview = OverviewOf(alone.Take());
        Assert.Equal((ServiceState.NoReserve, true), (overview.State, overview.IsAsBuilt));
        Assert.Empty(overview.Datacenters[0].Advice);

        overview = OverviewOf((alone with { Stopped = ["orders/1@dc1"] }).Take().After(alone.Take()));
        Assert.Equal((ServiceState.Down, false, 1), (overview.State, overview.IsAsBuilt, overview.UnavailableShards));
    }

    [Fact]
    public void An_election_is_no_outage_unless_it_takes_long()
    {
        var electing = new Pictures { Lost = ["dc1"], Leader = null };
        var first = electing.Take();
        var now = first.After(new Pictures().Take());
        foreach (var (seconds, state) in new[] { (1, ServiceState.NoReserve), (4, ServiceState.NoReserve), (5, ServiceState.Down) })
        {
            now = new SystemPicture(Pictures.Noon.AddSeconds(seconds), first.Ring, first.Datacenters).After(now);
            Assert.Equal(state, now.State);
        }
    }

    [Fact]
    public void A_clock_step_back_does_not_hide_a_long_election()
    {
        var electing = new Pictures { Lost = ["dc1"], Leader = null };
        var stepped = electing with { At = Pictures.Noon.AddHours(-1) };
        var afterStep = stepped.Take().After(electing.Take().After(new Pictures().Take()));
        var later = (stepped with { At = stepped.At.AddSeconds(5) }).Take().After(afterStep);
        Assert.Equal((ServiceState.NoReserve, ServiceState.Down), (afterStep.State, later.State));
    }

    [Fact]
    public void An_idle_shard_that_has_not_missed_its_leader_is_not_down()
    {
        var idle = new Pictures { Lost = ["dc1"] };
        var later = (idle with { At = Pictures.Noon.AddHours(1) }).Take().After(idle.Take().After(new Pictures().Take()));
        Assert.Equal(ServiceState.NoReserve, later.State);

        // Nor after one look at which a report was late.
        var late = (idle with { Lost = ["dc1", "dc2"] }).Take().After(later);
        Assert.Equal((ServiceState.Down, ServiceState.NoReserve), (late.State, idle.Take().After(late).State));
    }

    [Fact]
    public void A_keyspace_that_is_being_created_is_not_down()
    {
        var created = new Pictures { Stopped = ["orders/0@dc1", "orders/0@dc2", "orders/0@dc3"] };
        var first = created.Take().After(new Pictures { Keyspaces = [], Leader = null }.Take());
        Assert.Equal(ServiceState.NoReserve, (created with { At = Pictures.Noon.AddMinutes(1) }).Take().After(first).State);
        Assert.Equal(ServiceState.Down, (created with { At = Pictures.Noon.AddMinutes(5) }).Take().After(first).State);
    }

    [Fact]
    public void Without_a_majority_the_last_numbers_and_the_dead_replicas_stay()
    {
        var down = new Pictures { Lost = ["dc1", "dc2", "dc3"] };
        var now = down.Take().After(down.Take().After(new Pictures().Take()));
        var shard = ShardSearch.List(now, "orders", 0).Shards[0];
        Assert.Equal((7ul, 100ul, true, ServiceState.Down), (shard.Term, shard.Commit, shard.IsOld, shard.State));
        Assert.Equal(["dc1-a", "dc2-a", "dc3-a"], shard.LostReplicas.Select(static lost => lost.Silo));
        Assert.Equal(new("dc2-a", 3), Assert.Single(OverviewOf(now).Datacenters[1].LostSilos));
        Assert.Empty(new Pictures().Take().After(now).LostSilos);
    }

    private static SystemOverview OverviewOf(SystemPicture now) => SystemOverview.Of("shop", new("dc1"), null, now, new([], []), _ => null);
}
