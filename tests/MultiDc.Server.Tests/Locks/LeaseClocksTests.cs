using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Clocks;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Locks;

public sealed class LeaseClocksTests
{
    [Fact]
    public void The_system_clock_is_replaced_by_the_uptime_which_includes_suspensions()
    {
        var clock = Assert.IsType<BootClock>(BootClock.For(TimeProvider.System));
        var before = ReadUptimeSeconds();
        var reading = clock.GetElapsedTime(0).TotalSeconds;
        Assert.InRange(reading, before, ReadUptimeSeconds() + 0.02);

        static double ReadUptimeSeconds() => double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[0], CultureInfo.InvariantCulture);
    }

    [Fact]
    public void The_clock_of_a_test_is_taken_at_its_word()
    {
        var time = new FakeTimeProvider();
        var wary = new WaryClock(time);
        time.Advance(TimeSpan.FromHours(1));
        Assert.Same(time, BootClock.For(time));
        Assert.Equal(time.GetTimestamp(), wary.GetTimestamp());
    }

    [Fact]
    public void Each_forward_step_counts_as_a_pause_also_after_a_step_back()
    {
        var wall = new SteppedWallClock();
        var wary = new WaryClock(wall);
        List<double> counted = [];
        foreach (var hours in new[] { 0, 1, -5, 2, 24 * 365 })
        {
            wall.Step(TimeSpan.FromHours(hours));
            counted.Add(Math.Round(wary.GetElapsedTime(0, wary.Steps).TotalHours));
        }

        Assert.Equal([0, 1, 1, 3, 3 + 48], counted);
    }
}
