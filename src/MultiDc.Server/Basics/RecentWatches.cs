namespace MultiDc.Server.Basics;

/// <summary>What was watched lately. Each addition stays for one to two periods. Any thread may use it.</summary>
internal sealed class RecentWatches
{
    /// <summary>Longer than any poll, so that nothing is forgotten while its watcher waits.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(25);

    private Generations? kept;

    public WatchedKeys Keys => Volatile.Read(ref kept) is { } now ? now.Newer.Union(now.Older) : default;

    public void Add(WatchedKeys keys, TimeProvider time)
    {
        while (!keys.IsEmpty && Volatile.Read(ref kept) is var now && (now is null || now.Newer.Union(keys) != now.Newer))
        {
            Interlocked.CompareExchange(
                ref kept, now is null ? new(keys, default, time.GetTimestamp()) : now with { Newer = now.Newer.Union(keys) }, now);
        }
    }

    /// <summary>Call this often.</summary>
    public void ForgetOld(TimeProvider time)
    {
        if (Volatile.Read(ref kept) is { } now && time.GetElapsedTime(now.BegunAt) >= Period)
        {
            Interlocked.CompareExchange(ref kept, now.Newer.IsEmpty ? null : new(default, now.Newer, time.GetTimestamp()), now);
        }
    }

    private sealed record Generations(WatchedKeys Newer, WatchedKeys Older, long BegunAt);
}
