namespace MultiDc.Testing.Time;

/// <summary>The system's clock and timers, with a wall clock that a test can set.</summary>
public sealed class SteppedWallClock : TimeProvider
{
    private long shiftTicks;

    /// <summary>A step that happens before each reading.</summary>
    public TimeSpan StepOfEachReading { get; set; }

    public void Step(TimeSpan length) => Interlocked.Add(ref shiftTicks, length.Ticks);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Interlocked.Add(ref shiftTicks, StepOfEachReading.Ticks));
}
