using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Tests.Core;

public sealed class ClockStepTests
{
    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(0, 8, 8)]
    [InlineData(0, -8, 0)]
    [InlineData(8, 0, 0)]
    [InlineData(-8, 0, 8)]
    public void A_step_forward_is_measured_from_the_clocks_earliest_setting(int firstErrorDays, int secondErrorDays, int expectedDays)
    {
        var clock = new SteppingClock();
        var provider = new ProviderContext("events", new() { Time = clock }, metrics: null!, NullLogger.Instance);
        clock.ErrorDays = firstErrorDays;
        provider.NowAfter(TimeSpan.Zero);

        clock.ElapsedDays = 30;
        clock.ErrorDays = secondErrorDays;

        Assert.Equal(TimeSpan.FromDays(expectedDays), provider.NowAfter(TimeSpan.Zero).SteppedForward);
    }

    private sealed class SteppingClock : TimeProvider
    {
        public int ElapsedDays { get; set; }

        public int ErrorDays { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => ElapsedDays * TimeSpan.TicksPerDay;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddDays(ElapsedDays + ErrorDays);
    }
}
