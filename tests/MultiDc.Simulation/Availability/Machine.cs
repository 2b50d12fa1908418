namespace MultiDc.Simulation.Availability;

/// <summary>The clock and processor of a silo or client. Timers and messages wait while it is paused, and end when it is killed.</summary>
internal sealed class Machine(AvailabilityWorld world, int site, string name) : TimeProvider
{
    private static readonly TurnShape Turns = new(TimeSpan.FromMilliseconds(0.2), 0, TimeSpan.Zero, ShufflesTasks: false);

    private readonly ReplicaClock clock = new(world.Events, 0);
    private readonly Queue<Action> overdue = new();
    private bool isPaused;

    public event Action? Killed;

    /// <summary>The index of its datacenter.</summary>
    public int Site => site;

    public bool IsClient { get; init; }

    public bool IsKilled { get; private set; }

    public ProcessScheduler Scheduler { get; } = new(world.Events, world.Random, Turns, world.Violations, static () => { });

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override long GetTimestamp() => clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(_ => Run(() => callback(state)), null, dueTime, period);

    public void After(TimeSpan delay, Action action) => world.Events.After(delay, () => Run(action));

    /// <summary>Repeats an action with this pause between its runs, starting at a random phase.</summary>
    public void Every(TimeSpan pause, Action action)
    {
        After(world.Random.Between(TimeSpan.Zero, pause), Repeat);

        void Repeat()
        {
            action();
            After(pause, Repeat);
        }
    }

    public void Run(Action action)
    {
        if (isPaused)
        {
            overdue.Enqueue(action);
        }
        else if (!IsKilled)
        {
            action();
        }
    }

    public void Pause()
    {
        isPaused = true;
        Scheduler.Pause();
    }

    public void Resume()
    {
        isPaused = false;
        Scheduler.Resume();
        while (overdue.TryDequeue(out var action))
        {
            Run(action);
        }
    }

    public void Kill()
    {
        IsKilled = true;
        Scheduler.End();
        Killed?.Invoke();
    }

    public override string ToString() => name;
}
