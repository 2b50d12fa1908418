using MultiDc.Server.Replicas.Suspicion;

namespace MultiDc.Server.Tests.Suspicion;

public sealed class FailureDetectorTests
{
    private readonly FailureDetector detector = new(Ms(200));
    private readonly List<(int SentMs, int AnsweredMs)> underWay = [];
    private TimeSpan ownStall;
    private int nowMs;

    [Theory]
    [InlineData(10, 250)]
    [InlineData(300, 550)]
    public void Silence_is_noticed_one_margin_after_the_usual_round_trip(int roundTripMs, int expectedMs)
    {
        Assert.Null(Run(5_000, roundTripMs));
        Assert.Equal(expectedMs, Run(2_000, roundTripMs: 60_000));
    }

    [Fact]
    public void A_delay_that_has_passed_widens_the_margin_until_it_is_forgotten()
    {
        Run(5_000, 20);
        Assert.NotNull(Delay(400));
        Assert.Null(Delay(600));
        Run((int)FailureDetector.DelayMemory.TotalMilliseconds, 20);
        Assert.NotNull(Delay(400));

        int? Delay(int roundTripMs) => Run(100, roundTripMs) ?? Run(3_000, 20);
    }

    [Fact]
    public void A_stall_of_this_process_widens_the_margin()
    {
        Run(5_000, 20);
        ownStall = Ms(300);
        Assert.Equal(650, Run(2_000, roundTripMs: 60_000));
    }

    [Fact]
    public void A_slow_link_stays_late_and_its_end_does_not_hide_the_next_one()
    {
        Run(5_000, 20);
        for (var round = 0; round < 2; round++)
        {
            Assert.Equal(250, Run(500, 420));

            // TCP needs some time until it fills the longer way.
            Run(300, 1_000);
            Run(10_000, 420);
            Assert.True(Late >= 8);
            Run(2_000, 20);
            Assert.Equal(0, Late);
        }
    }

    [Fact]
    public void A_longer_way_becomes_the_usual_one()
    {
        Run(5_000, 20);
        Run((int)FailureDetector.UsualMemory.TotalMilliseconds, 420);
        Assert.Null(Run(5_000, 420));
    }

    private int Late => detector.CountLate(Ms(nowMs), ownStall);

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    // Pings every 100 ms, and looks every 50 ms. Returns after what time a ping was first late.
    private int? Run(int durationMs, int roundTripMs)
    {
        int? firstLateMs = null;
        for (var startMs = nowMs; nowMs < startMs + durationMs; nowMs += 50)
        {
            foreach (var ping in underWay.Where(ping => ping.AnsweredMs <= nowMs).OrderBy(static ping => ping.AnsweredMs).ToArray())
            {
                detector.Answered(Ms(ping.SentMs), Ms(ping.AnsweredMs));
                underWay.Remove(ping);
            }

            if (nowMs % 100 == 0)
            {
                // One connection keeps its answers in order.
                detector.Sent(Ms(nowMs));
                underWay.Add((nowMs, Math.Max(nowMs + roundTripMs, underWay.Count > 0 ? underWay[^1].AnsweredMs : 0)));
            }

            firstLateMs ??= Late > 0 ? nowMs - startMs : null;
        }

        return firstLateMs;
    }
}
