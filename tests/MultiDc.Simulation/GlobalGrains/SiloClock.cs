namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A process's time. All its timers and messages pass here, so it does nothing while it is paused or after its end.</summary>
internal sealed class SiloClock(ModelWorld world, int driftPpm) : TimeProvider
{
    private readonly ReplicaClock machine = new(world.Events, driftPpm);

    public bool IsKilled { get; set; }

    public TimeSpan PausedUntil { get; set; }

    public TimeSpan WallClockError { get; set; }

    public override long TimestampFrequency => machine.TimestampFrequency;

    public override long GetTimestamp() => machine.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => machine.GetUtcNow() + WallClockError;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (period == Timeout.InfiniteTimeSpan)
        {
            return machine.CreateTimer(_ => Run(() => callback(state)), null, dueTime, period);
        }

        ITimer? timer = null;
        timer = machine.CreateTimer(Tick, null, dueTime, Timeout.InfiniteTimeSpan);
        return timer;

        void Tick(object? unused)
        {
            timer!.Change(period, Timeout.InfiniteTimeSpan);
            Run(() => callback(state));
        }
    }

    public void Post(TimeSpan delay, Action action) => world.Events.After(delay, () => Run(action));

    public Task SleepAsync(double leastMilliseconds, double mostMilliseconds) =>
        Task.Delay(world.Random.BetweenMilliseconds(leastMilliseconds, mostMilliseconds), this);

    private void Run(Action action)
    {
        if (world.Now < PausedUntil)
        {
            // After a pause, the overdue work runs in any order.
            Post(PausedUntil - world.Now + world.Random.BetweenMilliseconds(0, 20), action);
        }
        else if (!IsKilled)
        {
            action();
        }
    }
}
