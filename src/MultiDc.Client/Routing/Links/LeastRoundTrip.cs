namespace MultiDc.Routing.Links;

/// <summary>The least of the recent round trips of a connection. One thread adds them, and any thread may read the result.</summary>
internal sealed class LeastRoundTrip
{
    public const int Window = 32;

    // The first answers of a process include the time to compile its code.
    private const int MinSamples = 4;

    private readonly Queue<long> recent = new(Window);
    private long leastTicks;

    /// <summary>Null until there are enough samples.</summary>
    public TimeSpan? Value => Volatile.Read(ref leastTicks) is > 0 and var ticks ? new TimeSpan(ticks) : null;

    public void Add(TimeSpan roundTrip)
    {
        if (recent.Count == Window)
        {
            recent.Dequeue();
        }

        recent.Enqueue(Math.Max(1, roundTrip.Ticks));
        if (recent.Count >= MinSamples)
        {
            Volatile.Write(ref leastTicks, recent.Min());
        }
    }
}
