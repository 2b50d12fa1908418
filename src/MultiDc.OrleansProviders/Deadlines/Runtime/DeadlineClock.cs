namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>The time of a silo's deadlines. A test can advance it without touching leases and timeouts.</summary>
internal sealed class DeadlineClock(TimeProvider time)
{
    private long offsetTicks;

    /// <summary>For timers and pauses.</summary>
    public TimeProvider Time => time;

    public TimeSpan Offset => new(Volatile.Read(ref offsetTicks));

    public DateTimeOffset UtcNow => time.GetUtcNow() + Offset;

    /// <summary>In Unix milliseconds.</summary>
    public long Now => UtcNow.ToUnixTimeMilliseconds();

    public void Advance(TimeSpan by) => Interlocked.Add(ref offsetTicks, by.Ticks);
}
