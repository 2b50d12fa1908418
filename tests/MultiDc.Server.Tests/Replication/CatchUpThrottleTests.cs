using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

public sealed class CatchUpThrottleTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly FakeTimeProvider time = new();
    private readonly ReplicaMetrics metrics = new(null);

    public void Dispose() => metrics.Dispose();

    [Fact]
    public void Writers_who_come_back_when_told_get_the_rate_and_none_starves()
    {
        var (throttle, random) = (new CatchUpThrottle(time, metrics), new Random(1));
        var writers = new (ulong Done, int BegunMs, int DueMs)[400];
        for (var ms = 0; ms < 60_000; ms += 10, time.Advance(TimeSpan.FromMilliseconds(10)))
        {
            if (ms % 1_000 == 0)
            {
                throttle.Set(100_000, 1_000);
            }

            foreach (var i in Enumerable.Range(0, writers.Length).Where(i => writers[i].DueMs <= ms))
            {
                var (done, begun, _) = writers[i];
                Assert.InRange(ms - begun, 0, 4_300);
                writers[i] = throttle.Admit(new((ulong)i), new(done), 1_000, isUrgent: false, Patience) is { RetryAfter: { } after }
                    ? (done, begun, ms + (int)after.TotalMilliseconds + random.Next(150))
                    : (done + 1, ms, ms);
            }
        }

        Assert.InRange(writers.Sum(static one => (long)one.Done), 5_900, 6_030);
    }

    [Fact]
    public void A_write_whose_caller_cannot_wait_for_its_turn_takes_no_place()
    {
        var throttle = new CatchUpThrottle(time, metrics);
        throttle.Set(1_000, 10);
        Assert.Null(throttle.Admit(new(1), new(1), 5_000, isUrgent: false, Patience));
        Assert.NotNull(throttle.Admit(new(2), new(1), 5_000, isUrgent: false, TimeSpan.FromSeconds(3)));
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(throttle.Admit(new(3), new(1), 5_000, isUrgent: false, Patience));
    }

    [Fact]
    public void The_last_attempt_of_such_a_write_takes_no_place_either()
    {
        var throttle = new CatchUpThrottle(time, metrics);
        throttle.Set(1_000, 10);
        Assert.Null(throttle.Admit(new(1), new(1), 5_000, isUrgent: false, Patience));
        Assert.NotNull(throttle.Admit(new(2), new(1), 5_000, isUrgent: false, TimeSpan.FromSeconds(3)));
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.NotNull(throttle.Admit(new(2), new(1), 5_000, isUrgent: false, TimeSpan.FromSeconds(1)));
        time.Advance(TimeSpan.FromSeconds(3));
        Assert.Null(throttle.Admit(new(3), new(1), 5_000, isUrgent: false, Patience));
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(1_000, 9)]
    public void The_line_is_bounded_by_places_and_by_time(int places, int seconds)
    {
        var throttle = new CatchUpThrottle(time, metrics);
        throttle.Set(1_000, places);
        Assert.Equal(
            1, Enumerable.Range(1, 100).Count(i => throttle.Admit(new((ulong)i), new(1), 1_000, isUrgent: false, Patience) is null));
        time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Null(throttle.Admit(new(200), new(1), 1_000, isUrgent: false, Patience));
    }
}
