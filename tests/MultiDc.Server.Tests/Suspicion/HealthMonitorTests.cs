using MultiDc.Server.Basics;

namespace MultiDc.Server.Tests.Suspicion;

public sealed class HealthMonitorTests
{
    [Theory]
    [InlineData("a1 b1 c1")]
    [InlineData("a1 a2 b1 b2 c1 c2")]
    [InlineData("a1 b1 c1 d1 e1")]
    [InlineData("a1 a2 a3")]
    public void A_slow_disk_degrades_only_its_own_silo_and_every_silo_can_say_why(string names)
    {
        var silos = new MonitoredSilos(names);
        silos["a1"].FlushMs = 600;
        silos.Run(1.5);
        Assert.Equal(Fitness.Doubtful, silos["a1"].Monitor.Fitness);
        silos.Run(1);
        Assert.Equal(Fitness.Degraded, silos["a1"].Monitor.Fitness);
        Assert.All(silos.All, static silo => Assert.Equal(
            "a/a1 is degraded: flushes take 600 ms, and 2 ms elsewhere", Assert.Single(silo.Monitor.Verdicts).Describe()));
    }

    [Theory]
    [InlineData("a1 b1 c1")]
    [InlineData("a1 a2 a3")]
    public void A_silo_that_is_cut_off_no_longer_hears_all_peers(string names)
    {
        var silos = new MonitoredSilos(names);
        Assert.True(silos["a1"].Monitor.HearsAllPeers);
        silos.Delay = static (from, to) => from == "a1" || to == "a1" ? null : 0;
        silos.Run(5);
        Assert.False(silos["a1"].Monitor.HearsAllPeers);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(600, true)]
    public void A_stopping_silo_reports_that_and_keeps_its_verdict(int flushMs, bool isDegraded)
    {
        var silos = new MonitoredSilos();
        silos["a"].FlushMs = flushMs;
        silos["a"].Monitor.NoteStopping();
        silos.Run(3);

        Pump.ISuspicions suspicions = silos["a"].Monitor;
        Assert.Equal(Fitness.Stopping, suspicions.Fitness);
        Assert.Equal(isDegraded, suspicions.IsDegraded);
    }

    [Theory]
    [InlineData(700, 700, 700)]
    [InlineData(700, 400, 2)]
    [InlineData(80, 2, 2)]
    public void Slowness_that_is_slight_or_that_a_majority_shares_degrades_nobody(int a, int b, int c)
    {
        var silos = new MonitoredSilos();
        silos["a"].FlushMs = a;
        silos["b"].FlushMs = b;
        silos["c"].FlushMs = c;
        silos.Run(20);
        Assert.Empty(silos.Blamed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_hung_disk_needs_no_confirmation(bool othersReportNothing)
    {
        var silos = new MonitoredSilos();
        silos["b"].ReportsNothing = silos["c"].ReportsNothing = othersReportNothing;
        silos["a"].IsHung = true;
        silos.Run(0.65);
        Assert.Equal(Fitness.Degraded, silos["a"].Monitor.Fitness);
    }

    [Theory]
    [InlineData(150, false, true)]
    [InlineData(150, true, false)]
    [InlineData(300, true, true)]
    public void A_backlog_of_writes_explains_only_a_short_delay_of_the_network(int delayMs, bool hasBacklog, bool isDegraded)
    {
        var silos = new MonitoredSilos { Delay = (from, to) => from == "a" || to == "a" ? delayMs : 0 };
        silos["a"].HasBacklog = hasBacklog;
        silos.Run(10);
        Assert.Equal(isDegraded, silos.Blamed.Contains("a"));
    }

    [Fact]
    public void A_degraded_neighbor_does_not_delay_the_verdict_on_a_hung_disk()
    {
        var silos = new MonitoredSilos();
        silos["b"].FlushMs = 800;
        silos.Run(5);
        silos["a"].IsHung = true;
        silos.Run(0.65);
        Assert.Equal(Fitness.Degraded, silos["a"].Monitor.Fitness);
    }

    [Fact]
    public void A_majority_of_the_datacenters_is_not_degraded_even_if_most_silos_are_quick()
    {
        var silos = new MonitoredSilos("a b c1 c2 c3");
        silos["a"].FlushMs = silos["b"].FlushMs = 600;
        silos.Run(10);
        Assert.Empty(silos.Blamed);
    }

    [Fact]
    public void A_slow_disk_is_not_compared_with_silos_that_report_nothing()
    {
        var silos = new MonitoredSilos();
        silos["b"].ReportsNothing = silos["c"].ReportsNothing = true;
        silos["a"].FlushMs = 600;
        silos.Run(10);
        Assert.Empty(silos.Blamed);
    }

    [Fact]
    public void The_survivor_is_not_blamed_for_the_pause_of_its_only_peer()
    {
        var silos = new MonitoredSilos();
        silos["c"].IsPaused = true;
        silos.Run(10);
        for (var seconds = 3.0; seconds < 4; seconds += 0.1)
        {
            silos["b"].IsPaused = true;
            silos.Run(seconds);
            silos["b"].IsPaused = false;
            silos.Run(10);
        }

        Assert.DoesNotContain("a", silos.Blamed);
    }

    [Fact]
    public void Disks_that_hang_at_about_the_same_time_degrade_nobody()
    {
        var silos = new MonitoredSilos();
        foreach (var silo in silos.All)
        {
            silo.IsHung = true;
            silos.Run(0.15);
        }

        silos.Run(10);
        Assert.Empty(silos.Blamed);
    }

    [Fact]
    public void Slow_links_degrade_the_silo_that_has_no_good_one()
    {
        var silos = new MonitoredSilos { Delay = static (from, to) => from == "a" || to == "a" ? 400 : 0 };
        silos.Run(4);
        Assert.Equal("a/a is degraded: its network adds 400 ms, and 0 ms elsewhere", silos["a"].Verdict?.Describe());
        silos.Run(600);
        Assert.Equal(Fitness.Degraded, silos["a"].Monitor.Fitness);
        Assert.Equal(["a"], silos.Blamed);
    }

    [Theory]
    [InlineData("a b c", "b c", true)]
    [InlineData("a b c", "b", false)]
    [InlineData("a b c d e", "b c d", true)]
    [InlineData("a b c d e", "b c", false)]
    public void A_datacenter_is_congested_before_its_own_verdict_if_a_majority_gets_late_answers(string all, string late, bool isCongested)
    {
        var silos = new MonitoredSilos(all)
        {
            Delay = (from, to) => (from == "a" && late.Contains(to)) || (to == "a" && late.Contains(from)) ? 400 : 0,
        };
        silos.Run(1.5);
        Assert.Empty(silos.Blamed);
        Assert.Equal(isCongested, silos["b"].Monitor.IsCongested(new("a")));
    }

    [Theory]
    [InlineData(400, "a/a is degraded: its network adds")]
    [InlineData(0, null)]
    public void The_others_name_a_congested_silo_whose_verdict_cannot_get_through_but_not_a_dead_one(int lastDelayMs, string? verdict)
    {
        var silos = new MonitoredSilos { Delay = (from, to) => from == "a" || to == "a" ? lastDelayMs : 0 };
        silos.Run(1);
        silos.Delay = static (from, to) => from == "a" || to == "a" ? null : 0;
        silos.Run(6);
        Assert.Equal(verdict, silos["b"].Monitor.Verdicts.SingleOrDefault()?.Describe()[..33]);
    }

    [Theory]
    [InlineData(50, false)]
    [InlineData(100, true)]
    public void A_network_delay_counts_one_and_a_half_times(int delayMs, bool isDegraded)
    {
        var silos = new MonitoredSilos { Delay = (from, to) => from == "a" || to == "a" ? delayMs : 0 };
        silos.Run(8);
        Assert.Equal(isDegraded, silos["a"].Monitor.Fitness == Fitness.Degraded);
    }

    [Fact]
    public void Nobody_is_congested_if_all_links_are_slow()
    {
        var silos = new MonitoredSilos { Delay = static (_, _) => 400 };
        for (var i = 0; i < 100; i++)
        {
            silos.Run(0.05);
            Assert.False(silos["b"].Monitor.IsCongested(new("a")));
        }
    }

    [Fact]
    public void A_silo_that_nobody_reaches_learns_it_from_the_answers_to_its_own_pings()
    {
        var silos = new MonitoredSilos { Delay = static (_, to) => to == "a" ? null : 0 };
        silos.Run(4);
        Assert.Equal(SlowPart.Network, silos["a"].Verdict?.Cause);
        Assert.Equal(["a"], silos.Blamed);
        Assert.True(silos["b"].Monitor.IsSuspected(new("a")));
        Assert.False(silos["b"].Monitor.IsSuspected(new("c")));
    }

    [Fact]
    public void One_broken_link_degrades_nobody_and_gets_one_ping_a_second()
    {
        var silos = new MonitoredSilos { Delay = static (from, to) => from == "c" || to == "c" ? 0 : null };
        silos.Run(5);
        silos["a"].Pings = 0;
        silos.Run(20);
        Assert.Empty(silos.Blamed);
        Assert.Equal(200 + 20, silos["a"].Pings);
    }

    [Theory]
    [InlineData(0.4, 0.1, true)]
    [InlineData(0.3, 1.2, true)]
    [InlineData(0.5, 19.5, true)]
    [InlineData(0.2, 60, false)]
    public void Pauses_count_if_they_fill_a_tenth_of_the_time(double paused, double running, bool isDegraded)
    {
        var silos = new MonitoredSilos();
        for (var i = 0; i < 10; i++)
        {
            silos["a"].IsPaused = true;
            silos.Run(paused);
            silos["a"].IsPaused = false;
            silos.Run(running);
        }

        Assert.Equal(isDegraded ? ["a"] : [], silos.Blamed);
        Assert.Equal(isDegraded ? SlowPart.Process : null, silos["a"].Verdict?.Cause);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("a", "b")]
    public void Restarts_degrade_nobody(params string[] stopped)
    {
        var silos = new MonitoredSilos();
        Array.ForEach(stopped, name => silos[name].IsPaused = true);
        silos.Run(20);
        Array.ForEach(stopped, name => silos[name].Restart());
        silos.Run(20);
        Assert.Empty(silos.Blamed);
    }

    [Fact]
    public void Each_relapse_doubles_the_probation_up_to_two_minutes()
    {
        var silos = new MonitoredSilos();
        foreach (var seconds in (int[])[30, 60, 120, 120])
        {
            silos["a"].FlushMs = 600;
            silos.Run(3);
            silos["a"].FlushMs = 2;
            silos.Run(seconds - 1);
            Assert.Equal(Fitness.Doubtful, silos["a"].Monitor.Fitness);
            Assert.Equal("a/a is recovering: its disk was slow", silos["a"].Verdict?.Describe());
            silos.Run(2);
            Assert.Equal(Fitness.Healthy, silos["a"].Monitor.Fitness);
        }

        Assert.Equal(8, silos["a"].Wakes);
    }

    [Fact]
    public void Leaders_stay_for_ten_minutes_where_the_slowness_has_followed_them()
    {
        var silos = FollowedBySlowness();
        silos.Run(590);
        Assert.Equal(["a"], silos.Blamed);
        Assert.True(silos["b"].Monitor.KeepsLeaders);
        silos.Run(20);
        Assert.Equal(Fitness.Degraded, silos["b"].Monitor.Fitness);
    }

    [Fact]
    public void The_load_is_no_excuse_for_a_hung_disk()
    {
        var silos = FollowedBySlowness();
        silos["b"].IsHung = true;
        silos.Run(2);
        Assert.Equal(Fitness.Degraded, silos["b"].Monitor.Fitness);
    }

    [Fact]
    public void Idle_stores_are_probed_only_while_some_silo_is_slow()
    {
        var silos = new MonitoredSilos();
        Assert.All(silos.All, static silo => Assert.Equal(0, silo.Probes));
        silos["a"].FlushMs = 600;
        silos.Run(1);
        Assert.All(silos.All, static silo => Assert.NotEqual(0, silo.Probes));
    }

    [Fact]
    public void A_recovering_silo_probes_its_idle_store_until_its_probation_ends()
    {
        var silos = new MonitoredSilos();
        silos["a"].FlushMs = 600;
        silos.Run(3);
        silos["a"].FlushMs = 2;
        Assert.NotEqual(0, CountProbesAfter(20));
        Assert.Equal(0, CountProbesAfter(20));

        int CountProbesAfter(int seconds)
        {
            silos.Run(seconds);
            silos["a"].Probes = 0;
            silos.Run(1);
            return silos["a"].Probes;
        }
    }

    [Theory]
    [InlineData("b1", false)]
    [InlineData("b1 b2", true)]
    public void The_link_to_a_datacenter_is_unsteady_while_all_its_silos_are_silent(string silent, bool isUnsteady)
    {
        var silos = new MonitoredSilos("a b1 b2 c") { Delay = (_, to) => silent.Contains(to) ? null : 0 };
        silos.Run(1.5);
        Assert.Equal(isUnsteady, silos["a"].Monitor.IsUnsteady(new("b")));
        Assert.False(silos["a"].Monitor.IsUnsteady(new("c")));
    }

    [Fact]
    public void With_the_actions_turned_off_the_verdict_is_only_reported()
    {
        var silos = new MonitoredSilos(avoids: false);
        silos["a"].FlushMs = 600;
        silos.Run(5);
        Assert.Equal(["a"], silos.Blamed);
        Assert.Equal((Fitness.Healthy, 0), (silos["a"].Monitor.Fitness, silos["a"].Wakes));
    }

    private static MonitoredSilos FollowedBySlowness()
    {
        var silos = new MonitoredSilos();
        silos["a"].FlushMs = 300;
        silos.Run(3);
        silos["a"].FlushMs = 2;
        silos["b"].FlushMs = 300;
        silos.Run(3);
        return silos;
    }
}
