namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>The greatest of the recent values. A value counts for at least half of the memory, and at most all of it.</summary>
internal sealed class RecentMax(TimeSpan memory)
{
    private long period;
    private TimeSpan? current;
    private TimeSpan? previous;

    public void Add(TimeSpan value, TimeSpan now)
    {
        MoveTo(now);
        current = current > value ? current : value;
    }

    /// <summary>Null if there is no recent value.</summary>
    public TimeSpan? At(TimeSpan now)
    {
        MoveTo(now);
        return current is null || previous > current ? previous : current;
    }

    private void MoveTo(TimeSpan now)
    {
        var next = now.Ticks / (memory.Ticks / 2);
        if (next > period)
        {
            (previous, current, period) = (next == period + 1 ? current : null, null, next);
        }
    }
}
