using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

/// <summary>The controller against a model of shards, writers and followers, in steps of a second.</summary>
public sealed class CatchUpPaceTests
{
    private const double Megabyte = 1e6;
    private const double Budget = 16_000 * Megabyte;

    [Fact]
    public void Any_follower_that_gets_the_time_catches_up_within_the_budget() => RunSeeds([.. Enumerable.Range(0, 25), 53, 365]);

    [Fact]
    [Trait("Tier", "long")]
    public void Any_follower_catches_up_with_many_seeds() => RunSeeds(Enumerable.Range(25, 500));

    [Theory]
    [InlineData(false, 30, false)]
    [InlineData(true, 30, true)]
    [InlineData(true, 300, false)]
    public void A_follower_that_waits_behind_other_shards_keeps_its_limit_for_a_while(bool isQueued, int seconds, bool isLimited)
    {
        var (pace, sample) = (new CatchUpPace(), new CatchUpSample(1, 1_000_000, 4_000_000, null, 1_000_000_000));
        pace.Take(sample, 0.6, Budget);
        pace.Take(sample with { Seconds = seconds, TakenBytes = 0, IsQueued = isQueued }, 0.6, Budget);
        Assert.Equal(isLimited, pace.Limit is not null);
    }

    [Theory]
    [InlineData(1_000, false, true)]
    [InlineData(1_000, true, false)]
    [InlineData(2_000_000, true, true)]
    public void A_degraded_follower_limits_writers_only_while_it_recovers_at_a_sound_speed(long speed, bool isDegraded, bool isLimited)
    {
        var pace = new CatchUpPace();
        pace.Take(new(1, speed, 2 * speed, null, 100 * speed) { IsDegraded = isDegraded }, 0.6, Budget);
        Assert.Equal(isLimited, pace.Limit is not null);
    }

    [Theory]
    [InlineData(1_500, false)]
    [InlineData(15_000, true)]
    public void A_follower_that_is_minutes_behind_slows_writers_only_if_that_leaves_them_a_usable_rate(int speed, bool isSlowed)
    {
        var shard = new Shard(2.5 * speed, speed) { Log = 100 * speed };
        Assert.Equal(isSlowed, shard.Run(3_600) > 0);
    }

    private static void RunSeeds(IEnumerable<int> seeds)
    {
        foreach (var seed in seeds)
        {
            var random = new Random(seed);
            var (speed, count) = (Between(1e3, 1e9), (int)Between(1, 50));
            var budget = count * Math.Max(Megabyte, speed * Between(30, 1_000));
            Shard[] shards =
            [
                .. Enumerable.Range(0, count).Select(_ => new Shard(speed * Between(0.01, 1e4), speed * Between(0.5, 2))
                {
                    Snapshot = random.Next(3) > 0 ? speed * Between(1, 3_000) : 0,
                    Log = budget / count * Between(0.07, 0.6),
                    Pace = new(harshSeconds: double.PositiveInfinity),
                    KnowsSize = random.Next(4) > 0,
                }),
            ];

            // The slowest follower takes the largest snapshot, and then the whole budget while it gains a fifth of its speed.
            var mostSeconds = 10_000 + (13 * budget / speed);
            for (var second = 0; shards.Length > 0; second++)
            {
                var fullness = shards.Sum(static one => one.Log) / budget;
                foreach (var shard in shards)
                {
                    shard.Step(fullness, budget / shards.Length, luck: random.Next(10) == 0 ? 0 : Between(0.5, 1.5));

                    // At worst, a hundredth of the budget must last for a snapshot that is a hundred times the budget.
                    if (fullness >= 1 || second > mostSeconds || shard.Written < speed / 100_000)
                    {
                        Assert.Fail($"seed {seed}, after {second} s: {fullness} of the budget, and {shard.Written} bytes written");
                    }
                }

                shards = Array.FindAll(shards, static one => !one.IsDone);
            }

            double Between(double least, double most) => least * Math.Pow(most / least, random.NextDouble());
        }
    }

    [Theory]
    [InlineData(2_000, 4)]
    [InlineData(20_000, 20)]
    [InlineData(0, 30)]
    public void Nobody_is_slowed_while_the_follower_gains_well_and_the_estimate_holds(int snapshot, int offered)
    {
        var shard = new Shard(offered * Megabyte, 50 * Megabyte) { Snapshot = snapshot * Megabyte, Log = 1_000 * Megabyte };
        Assert.Equal(0, shard.Run(5));
        var (estimate, seconds) = (shard.Pace.SecondsLeft!.Value, 0);
        for (; !shard.IsDone; seconds++)
        {
            Assert.Equal(0, shard.Run(1));
        }

        Assert.InRange(seconds, estimate - 2, estimate + 2);
    }

    [Fact]
    public void Writers_keep_an_even_rate_during_a_snapshot_that_is_larger_than_the_budget()
    {
        var shard = new Shard(100 * Megabyte, 50 * Megabyte) { Snapshot = 40_000 * Megabyte };
        while (!shard.IsDone)
        {
            shard.Run(1);
            Assert.InRange(shard.Written, 10 * Megabyte, 100 * Megabyte);
            Assert.InRange(shard.Log, 0, Budget);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40_000)]
    public void A_follower_that_stops_frees_the_writers(int snapshot)
    {
        var shard = new Shard(20 * Megabyte, 10 * Megabyte) { Snapshot = snapshot * Megabyte, Log = 5_000 * Megabyte };
        Assert.InRange(shard.Run(30), 15, 30);
        Assert.InRange(shard.Run(100, luck: 0), 0, CatchUpPace.PatienceSeconds);
        Assert.Null(shard.Pace.SecondsLeft);
    }

    [Fact]
    public void A_follower_whose_snapshots_always_fail_seldom_slows_writers()
    {
        var (shard, slowed) = (new Shard(12 * Megabyte, 10 * Megabyte), 0);
        for (var attempt = 0; attempt < 100; attempt++)
        {
            (shard.Snapshot, shard.Log) = (40_000 * Megabyte, Budget / 2);
            shard.Pace.NoteSnapshot();
            slowed += shard.Run(50);
        }

        Assert.InRange(slowed, 100, 600);
    }

    [Fact]
    public void A_follower_that_is_only_far_away_slows_nobody()
    {
        var shard = new Shard(4 * Megabyte, 4 * Megabyte) { Log = 8 * Megabyte };
        Assert.Equal(0, shard.Run(100));
    }

    [Theory]
    [InlineData(0, 0, 0.4)]
    [InlineData(0, 1_000, 0.01)]
    [InlineData(2_000, 0, 0.01)]
    public void A_follower_that_only_trickles_does_not_stop_the_writers(int snapshot, int log, double speed)
    {
        var shard = new Shard(4 * Megabyte, speed * Megabyte) { Snapshot = snapshot * Megabyte, Log = log * Megabyte };
        Assert.InRange(shard.Run(3_600), 0, CatchUpPace.PatienceSeconds);
        Assert.Null(shard.Pace.SecondsLeft);
    }

    [Fact]
    public void The_refill_of_a_sound_follower_ends_under_any_load()
    {
        var shard = new Shard(200 * Megabyte, 2 * Megabyte) { Snapshot = 20_000 * Megabyte };
        while (!shard.IsDone)
        {
            shard.Run(1);
            Assert.InRange(shard.Log, 0, Budget);
        }
    }

    [Fact]
    public void Short_pauses_of_a_sound_follower_do_not_overflow_the_budget()
    {
        var shard = new Shard(200 * Megabyte, 2 * Megabyte) { Snapshot = 20_000 * Megabyte };
        for (var second = 0; !shard.IsDone; second++)
        {
            shard.Run(1, luck: (second % 60) switch { >= 56 and < 59 => 0, 59 => 0.1, _ => 1 });
            Assert.InRange(shard.Log, 0, Budget);
        }
    }

    [Fact]
    public void A_pause_does_not_tie_writers_to_a_follower_that_was_far_too_slow_before()
    {
        var shard = new Shard(50 * Megabyte, 1.2 * Megabyte);
        shard.Run(100);
        Assert.Equal(0, shard.Run(10));
        shard.Run(15, luck: 0);
        Assert.InRange(shard.Run(100), 0, 2 * CatchUpPace.PatienceSeconds);
    }

    [Fact]
    public void A_slow_follower_may_nearly_stop_the_writers_to_recover_but_not_again_and_again()
    {
        var shard = new Shard(8 * Megabyte, 0.8 * Megabyte) { Snapshot = 8 * Megabyte };
        for (var second = 0; !shard.IsDone; second++)
        {
            Assert.InRange(second, 0, 600);
            shard.Run(1);
        }

        Assert.InRange(shard.Run(300), 0, 30);
        Assert.False(shard.Pace.IsSettled);
        (shard.Snapshot, shard.Log) = (8 * Megabyte, 0);
        Assert.InRange(shard.Run(300), 0, 30);
    }

    [Theory]
    [InlineData(4_000_000, 100_000_000)]
    [InlineData(200_000, 1_000_000_000)]
    public void A_quiet_time_does_not_tie_writers_to_a_follower_that_is_far_behind(long firstRate, long logBytes)
    {
        var pace = new CatchUpPace();
        for (var second = 0; second < 100; second++)
        {
            pace.Take(new(1, 100_000, second < 20 ? firstRate : 200_000, null, logBytes), 0.1, Budget);
        }

        Assert.Null(pace.Limit);
    }

    private sealed class Shard(double offered, double speed)
    {
        private double taken;
        private double sent;

        public CatchUpPace Pace { get; init; } = new();

        public double Snapshot { get; set; }

        public double Log { get; set; }

        public bool KnowsSize { get; init; } = true;

        public double Written { get; private set; }

        public bool IsDone => Snapshot == 0 && Log <= 65_537;

        public void Step(double fullness, double share, double luck)
        {
            long? left = Snapshot > 0 ? (long)(KnowsSize ? Snapshot : sent) : null;
            Pace.Take(new(1, (long)taken, (long)Written, left, (long)Log) { IsSlowed = Written > 0 && Written < offered }, fullness, share);
            Written = Math.Min(offered, Pace.Limit ?? offered);
            Log += Written;
            taken = Math.Min(speed * luck, Snapshot > 0 ? Snapshot : Log);
            (Snapshot, Log, sent) = Snapshot > 0 ? (Snapshot - taken, Log, sent + taken) : (0, Log - taken, sent);
        }

        /// <summary>Returns in how many of the seconds writers were slowed.</summary>
        public int Run(int seconds, double luck = 1) => Enumerable.Range(0, seconds).Count(_ =>
        {
            Step(Log / Budget, Budget, luck);
            return Written < offered;
        });
    }
}
