using MultiDc.Ring;
using MultiDc.Server.Leaders;
using static MultiDc.Server.Tests.Leaders.Triangle;

namespace MultiDc.Server.Tests.Leaders;

/// <summary>Where leaders gather when no datacenter sends two thirds of the requests.</summary>
public sealed class MiddleTests
{
    private static readonly int[] EqualLoad = [100, 100, 100];

    [Theory]
    [InlineData(10, 25, 40, "aaa")]
    [InlineData(65, 75, 135, "aaa")]
    [InlineData(135, 75, 65, "ccc")]
    [InlineData(10, 25, 40, "aaa", true)]
    [InlineData(65, 75, 135, "aaa", true)]
    [InlineData(10, 25, 40, "aaa", true, true)]
    [InlineData(65, 75, 135, "aaa", true, true)]
    public void Equally_many_callers_everywhere_end_in_the_middle_from_any_start_and_jitter_moves_nothing_more(
        int ab, int ac, int bc, string middle, bool followersAnswer = false, bool hasFollowerCommits = false)
    {
        var starts = from first in All from second in All from third in All select $"{first}{second}{third}";
        Assert.All(starts, (start, seed) =>
        {
            var world = new Triangle(ab, ac, bc, seed) { Jitter = 0.05, FollowersAnswer = followersAnswer }
                .With(start, one => one with { HasFollowerCommits = hasFollowerCommits });
            world.Run(15 * Minute);
            Assert.Equal(middle, world.Places);
            Assert.Equal(0, world.Run(Hour));
        });
    }

    [Theory]
    [InlineData(135, false, "aaa")]
    [InlineData(110, false, "bbb")]
    [InlineData(110, true, "aaa")]
    public void Leaders_move_between_two_callers_if_their_followers_gain_enough(int bc, bool hasFollowerCommits, string places)
    {
        var world = new Triangle(65, 75, bc) { Requests = [0, 100, 100] };
        Assert.Equal(places, Settle(world.With("bbb", one => one with { HasFollowerCommits = hasFollowerCommits })));
    }

    [Fact]
    public void Followers_among_five_replicas_save_no_trip()
    {
        var world = new Triangle(65, 75, 135) { Requests = [0, 100, 100] };
        Assert.Equal("bbb", Settle(world.With("bbb", static one => one with { Replicas = [2, 2, 1] })));
    }

    [Fact]
    public void A_witness_saves_its_callers_no_trip()
    {
        // The move would gain 10 ms of 105, or of 75 if the witness answered gets.
        var world = new Triangle(60, 35, 45) { Requests = [0, 0, 100] };
        Assert.Equal("bbb", Settle(world.With("bbb", static one => one with { Witnesses = [All[2]] })));
    }

    [Fact]
    public void A_share_of_60_percent_keeps_no_leaders_that_came_for_another_reason()
    {
        var world = new Triangle(65, 75, 135) { Requests = [19, 19, 62] }.With("ccc");
        Assert.Equal("aaa", Settle(world));
        world.Requests = [62, 19, 19];
        world.Sides = [135, 75, 65];
        Assert.Equal("ccc", Settle(world));
    }

    [Fact]
    public void A_new_plan_spreads_gathered_leaders_only_after_a_minute_without_requests()
    {
        var world = new Triangle(65, 75, 135).With("aaa");
        for (var burst = 1; burst < LoadTrend.Samples; burst++)
        {
            world.Requests = EqualLoad;
            Assert.Equal(0, world.Run(1));
            world.Requests = [];
            Assert.Equal(0, world.Run(Minute - 1));
        }

        Assert.Equal(2, world.Run(1));
    }

    [Theory]
    [InlineData(1, 200)]
    [InlineData(70, 0)]
    public void Between_equal_places_leaders_gather_and_noise_does_not_move_them(int side, int noiseMs) =>
        Assert.All(Enumerable.Range(1, 20), seed =>
        {
            var world = new Triangle(side, side, side, seed) { Jitter = 0.05, NoiseMs = noiseMs, Requests = EqualLoad }.With("abc");
            Assert.Equal(2, world.Run(5 * Minute));
            Assert.Single(world.Places.Distinct());
            Assert.Equal(0, world.Run(2 * Hour));
        });

    [Fact]
    public void Leaders_leave_their_load_for_the_middle_when_its_share_falls_below_60_percent()
    {
        var world = new Triangle(65, 75, 135) { Requests = [15, 15, 70] }.With("abc");
        world.Run(Minute);
        world.Requests = [20, 20, 60];
        world.Run(Hour);
        Assert.Equal("ccc", world.Places);
        world.Requests = [20, 21, 59];
        Assert.Equal(0, world.Run(Minute - 1));
        world.Run(1);
        Assert.Equal("aaa", world.Places);
    }

    [Theory]
    [InlineData(60, 60, 84, "bbb")]
    [InlineData(60, 60, 90, "aaa")]
    [InlineData(1, 1, 6, "bbb")]
    [InlineData(1, 1, 8, "aaa")]
    public void Leaders_leave_a_place_only_to_gain_10_percent_and_2_ms(int ab, int ac, int bc, string places) =>
        Assert.Equal(places, Settle(new Triangle(ab, ac, bc) { Requests = EqualLoad }.With("bbb")));

    [Theory]
    [InlineData(4, "bbb")]
    [InlineData(6, "aaa")]
    public void A_datacenter_counts_from_5_percent_of_the_requests(int share, string places) =>
        Assert.Equal(places, Settle(new Triangle(65, 75, 135) { Requests = [50, 50 - share, share] }.With("bbb")));

    [Fact]
    public void In_a_tie_each_keyspace_gathers_where_the_fewest_leaders_are_and_a_new_plan_leaves_them_there()
    {
        var world = new Triangle(1, 1.2, 1.5) { Requests = EqualLoad }.With("abc").With("abc").With("abc");
        Assert.Equal("aaabbbccc", Settle(world));
        world.With("aaaaaa", static one => one with { LeaderPolicy = LeaderPolicy.Stay }).Plan = new();
        Assert.Equal(0, world.Run(Hour));
    }

    [Fact]
    public void A_near_witness_is_no_quorum()
    {
        var world = new Triangle(60, 2, 60) { Requests = [100, 100] }.With("bbb", static one => one with { Witnesses = [All[2]] });
        Assert.Equal("bbb", Settle(world));
    }

    [Fact]
    public void Callers_beside_a_witness_get_the_nearest_datacenter_that_can_lead()
    {
        var world = new Triangle(60, 60, 2) { Requests = [0, 0, 100] }.With("aab", static one => one with { Witnesses = [All[2]] });
        Assert.Equal("bbb", Settle(world));
    }

    [Fact]
    public void A_majority_in_one_datacenter_needs_no_trip() => Assert.Equal(
        "ccc", Settle(new Triangle(65, 75, 135) { Requests = EqualLoad }.With("abc", static one => one with { Replicas = [1, 1, 3] })));

    [Fact]
    public void An_unknown_distance_decides_nothing_and_one_side_of_each_link_is_enough()
    {
        var world = new Triangle(65, 75, 135) { Measuring = [All[2]] }.With("abc");
        Assert.Equal(0, world.Run(Hour));
        world.Measuring = All[1..];
        Assert.Equal("aaa", Settle(world));
        world.Measuring = [All[0]];
        Assert.Equal(0, world.Run(Hour));
    }

    [Fact]
    public void Leaders_follow_a_lasting_change_of_the_distances_but_not_a_passing_one()
    {
        var world = new Triangle(65, 75, 135) { Requests = EqualLoad }.With("abc");
        Settle(world);
        world.Sides = [65, 300, 135];
        Assert.Equal(0, world.Run(Distances.Rounds));
        world.Run(Minute);
        Assert.Equal("bbb", world.Places);
    }

    [Fact]
    public void Leaders_gather_elsewhere_while_the_middle_is_lost_and_then_return()
    {
        var world = new Triangle(65, 75, 135) { Requests = EqualLoad }.With("abc");
        Settle(world);
        world.Up = All[1..];
        world.Elect("bcc");
        world.Run(Minute);
        Assert.Equal("ccc", world.Places);
        world.Up = All;
        Assert.Equal("aaa", Settle(world));
    }

    [Fact]
    public void Leaders_that_have_left_a_slow_middle_are_not_sent_back()
    {
        var world = new Triangle(65, 75, 135) { Requests = EqualLoad }.With("abc");
        Settle(world);
        world.Sides = [465, 475, 135];
        world.Degraded = All[..1];
        world.Run(2);
        world.Elect("bcc");

        for (var round = 0; round < Hour; round++)
        {
            world.Run(1);
            Assert.DoesNotContain('a', world.Places);
        }
    }

    [Fact]
    public void Leaders_that_have_left_a_slow_middle_wait_for_it_and_return_when_it_has_recovered()
    {
        var world = new Triangle(65, 75, 135) { Requests = EqualLoad }.With("abc");
        Settle(world);
        world.Degraded = All[..1];
        world.Elect("bcc");
        world.Run(8 * Minute);
        Assert.Equal("bcc", world.Places);

        world.Degraded = [];
        world.Run(2);
        Assert.Equal("aaa", world.Places);
    }

    [Fact]
    public void A_missed_report_moves_no_leader()
    {
        var world = new Triangle(1, 1, 1) { Requests = EqualLoad }.With("abc");
        Assert.Equal("aaa", Settle(world));
        world.Up = All[1..];
        world.Run(1);
        world.Up = All;
        Assert.Equal(0, world.Run(Hour));
    }

    [Fact]
    public void Many_requests_of_unknown_origin_keep_the_leaders_from_gathering() =>
        Assert.Equal("abc", Settle(new Triangle(65, 75, 135) { Requests = [0, 0, 60, 40] }.With("abc")));

    [Theory]
    [InlineData(LeaderPolicy.Spread)]
    [InlineData(LeaderPolicy.Stay)]
    public void Other_policies_ignore_the_distances(LeaderPolicy policy) =>
        Assert.Equal("abc", Settle(new Triangle(65, 75, 135).With("abc", one => one with { LeaderPolicy = policy })));

    private static string Settle(Triangle world)
    {
        world.Run(15 * Minute);
        return world.Places;
    }
}
