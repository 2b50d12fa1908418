using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

public sealed class SurvivalVerdictTests
{
    [Fact]
    public void Three_datacenters_that_run_survive_the_loss_of_any()
    {
        var verdict = SurvivalVerdict.Of(new Pictures().Take());
        Assert.True(verdict.Survives);
        Assert.Empty(verdict.Reasons);
        Assert.Equal(["dc1", "dc2", "dc3"], verdict.Losable.Select(static one => one.Value));
    }

    [Fact]
    public void After_one_is_lost_no_other_can_be()
    {
        var verdict = SurvivalVerdict.Of(new Pictures { Lost = ["dc3"] }.Take());
        Assert.False(verdict.Survives);
        Assert.Equal(
            [
                "datacenter dc3 does not answer: its gateways refuse connections",
                "without dc1, 3 shards of 3 would stop",
                "without dc2, 3 shards of 3 would stop",
            ],
            verdict.Reasons.AsEnumerable());
        Assert.Equal(["dc3"], verdict.Losable.Select(static one => one.Value));
    }

    [Fact]
    public void A_single_replica_that_does_not_run_is_enough_and_is_named()
    {
        var verdict = SurvivalVerdict.Of(new Pictures { Stopped = ["orders/1@dc2"] }.Take());
        Assert.False(verdict.Survives);
        Assert.Equal("1 shard lacks a replica that runs: orders/1", verdict.Reasons[0]);
        Assert.Equal(["dc2"], verdict.Losable.Select(static one => one.Value));
    }

    [Fact]
    public void A_shard_without_a_leader_cannot_serve()
    {
        Assert.Equal(0, new Pictures().Take().Table.Unavailable);
        var picture = new Pictures { Leader = null }.Take();
        Assert.Equal(3, picture.Table.Unavailable);
        var verdict = SurvivalVerdict.Of(picture);
        Assert.False(verdict.Survives);
        Assert.Equal("3 shards cannot serve now: multidc.ring/0, orders/0, orders/1", verdict.Reasons[0]);
    }

    /// <summary>The followers have applied 98 of 100 entries, and a second later still no more.</summary>
    [Fact]
    public void A_replica_that_stays_behind_cannot_take_over()
    {
        var first = new Pictures().Take();
        Assert.True(SurvivalVerdict.Of(first).Survives);
        var verdict = SurvivalVerdict.Of(new Pictures().Take().After(first));
        Assert.False(verdict.Survives);
        Assert.Equal("3 shards have a replica that catches up: multidc.ring/0, orders/0, orders/1", verdict.Reasons[0]);

        // Nothing changes any more. What is behind stays behind.
        var second = first with { At = Pictures.Noon.AddSeconds(1) };
        Assert.False(SurvivalVerdict.Of(second.After(first).After(second.After(first))).Survives);
    }

    [Fact]
    public void A_silo_with_a_broken_store_does_not_count()
    {
        var picture = new Pictures { Broken = ["dc2"] }.Take();
        var verdict = SurvivalVerdict.Of(picture);
        Assert.Equal("silo dc2-a of dc2: the silo's store has failed", verdict.Reasons[0]);
        Assert.Equal(["dc2"], verdict.Losable.Select(static one => one.Value));
    }

    [Fact]
    public void Datacenters_that_do_not_reach_each_other_are_no_majority()
    {
        var verdict = SurvivalVerdict.Of(new Pictures { Cut = ["dc2", "dc3"] }.Take());
        Assert.Equal("datacenters dc2 and dc3 do not reach each other", verdict.Reasons[0]);
        Assert.Equal(["dc2", "dc3"], verdict.Losable.Select(static one => one.Value));
    }

    [Fact]
    public void One_datacenter_survives_nothing() => AssertWeak(
        "dc1 is the only datacenter", new() { Datacenters = [new("dc1")], Keyspaces = [new("orders", 2, [new("dc1")])] });

    [Fact]
    public void A_keyspace_in_two_datacenters_is_the_reason() => AssertWeak(
        "keyspace carts has replicas in 2 datacenters, and needs three to survive the loss of one",
        new() { Keyspaces = [new("carts", 1, [new("dc1"), new("dc2")])] });

    [Fact]
    public void A_datacenter_with_a_majority_of_the_replicas_is_the_reason() => AssertWeak(
        "keyspace carts has 3 of 5 replicas in dc1, so no majority would remain without it",
        new() { Keyspaces = [new("carts", 1, [new("dc1"), new("dc2"), new("dc3")]) { Replicas = [3, 1, 1] }] });

    [Fact]
    public void A_witness_counts_as_a_vote_and_not_as_a_copy()
    {
        var witnessed = new Pictures { Keyspaces = [new("orders", 1, [new("dc1"), new("dc2"), new("dc3")], [new("dc3")])] };
        Assert.True(SurvivalVerdict.Of(witnessed.Take()).Survives);
        Assert.Equal(
            ["dc2"], SurvivalVerdict.Of((witnessed with { Stopped = ["orders/0@dc2"] }).Take()).Losable.Select(static one => one.Value));
    }

    /// <summary>While the members change, both the old and the new ones must keep a majority.</summary>
    [Theory]
    [InlineData(3, true)]
    [InlineData(5, false)]
    public void During_a_change_both_majorities_count(int formerVoters, bool goesOn)
    {
        var shard =
            new ShardPicture(new("orders", 0), null, [.. new[] { "dc1", "dc2", "dc3" }.Select(static datacenter => new ReplicaPicture(
            new(datacenter), $"{datacenter}-a",
            new("orders", 0, 1, GroupPart.Voter | GroupPart.FormerVoter | GroupPart.HasLeader, 7, 100, 100, 0, 0)))]);
        var leader = shard.Replicas[0] with
        {
            Report = shard.Replicas[0]
                .Report with { Part = shard.Replicas[0].Report.Part | GroupPart.Leader, Voters = 3, FormerVoters = formerVoters },
        };
        Assert.Equal(goesOn, new ShardPicture(shard.Id, null, [leader, .. shard.Replicas.Skip(1)]).GoesOnWithout(new("dc3")));
    }

    [Fact]
    public void A_silo_that_knows_no_ring_says_so()
    {
        var picture = new Pictures().Take() with { Ring = RingSnapshot.Empty };
        Assert.Equal(["this silo does not know the keyspaces yet"], SurvivalVerdict.Of(picture).Reasons.AsEnumerable());
    }

    private static void AssertWeak(string reason, Pictures pictures)
    {
        var verdict = SurvivalVerdict.Of(pictures.Take());
        Assert.False(verdict.Survives);
        Assert.Equal(reason, verdict.Reasons[0]);
    }
}
