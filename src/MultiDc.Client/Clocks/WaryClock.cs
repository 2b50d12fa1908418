using MultiDc.Client.Locks;

namespace MultiDc.Client.Clocks;

/// <summary>
/// The most time that can have passed: the <see cref="BootClock"/> plus every forward step of the wall clock. Such a step is the only sign
/// that a hypervisor has paused the machine with all its clocks. The step may also be a correction, so this clock can run ahead. Use it for
/// a lease that you hold and can confirm, and never for one that you have granted.
/// </summary>
internal sealed class WaryClock : TimeProvider
{
    // Time daemons slew both clocks alike, so their distance changes only with a step.
    private const long ToleranceTicks = 10 * TimeSpan.TicksPerMillisecond;
    private const int MaxMeasurements = 8;

    // No lease is longer, and the sum of the steps must not overflow.
    private const long MaxStepTicks = 2 * TimeSpan.TicksPerDay;

    private readonly Lock gate = new();
    private readonly TimeProvider time;
    private readonly bool watchesWallClock;
    private long distanceTicks;
    private long steps;

    /// <param name="time">A clock with timers of its own, such as that of a test, is taken at its word.</param>
    public WaryClock(TimeProvider time)
    {
        this.time = BootClock.For(time);
        watchesWallClock = Alarm.Suits(time);
        distanceTicks = watchesWallClock ? MeasureDistance() : 0;
    }

    public override long TimestampFrequency => time.TimestampFrequency;

    /// <summary>The sum of the forward steps until now, as a difference of timestamps.</summary>
    public long Steps => watchesWallClock ? StepsAt(time.GetTimestamp()) : 0;

    public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

    public override long GetTimestamp()
    {
        var now = time.GetTimestamp();
        return watchesWallClock ? now + StepsAt(now) : now;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        time.CreateTimer(callback, state, dueTime, period);

    private long StepsAt(long timestamp)
    {
        if (Math.Abs(DistanceAt(timestamp) - Volatile.Read(ref distanceTicks)) > ToleranceTicks)
        {
            FollowStep();
        }

        return Volatile.Read(ref steps);
    }

    private void FollowStep()
    {
        lock (gate)
        {
            var distance = MeasureDistance();
            var stepTicks = Math.Min(distance - distanceTicks, MaxStepTicks);
            if (stepTicks > ToleranceTicks)
            {
                Volatile.Write(ref steps, steps + (long)((Int128)stepTicks * TimestampFrequency / TimeSpan.TicksPerSecond));
            }

            // Whoever sees the new distance also sees the step.
            if (Math.Abs(stepTicks) > ToleranceTicks)
            {
                Volatile.Write(ref distanceTicks, distance);
            }
        }
    }

    // A thread that is interrupted between its readings of the two clocks would see a step.
    private long MeasureDistance()
    {
        for (var attempt = 1; ; attempt++)
        {
            var before = time.GetTimestamp();
            var distance = DistanceAt(before);
            if (attempt == MaxMeasurements || time.GetElapsedTime(before).Ticks < ToleranceTicks / 10)
            {
                return distance;
            }
        }
    }

    private long DistanceAt(long timestamp) => time.GetUtcNow().UtcTicks - time.GetElapsedTime(0, timestamp).Ticks;
}
