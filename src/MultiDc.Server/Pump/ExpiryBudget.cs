namespace MultiDc.Server.Pump;

/// <summary>What the replicas of a silo share when many keys expire at once: the leaders' pace, and the followers' memory.</summary>
internal sealed class ExpiryBudget
{
    /// <summary>A watcher near its replica reads more than this, and the pumps have most of their time for writes.</summary>
    public const int KeysPerSecond = 20_000;

    // So few keys do not wait behind the many of other shards.
    private const int FreeKeys = 16;
    private const int MaxReadingFollowers = 16;
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(100);

    private readonly Lock gate = new();
    private TimeSpan? freeAt;
    private int readingFollowers;

    /// <summary>Returns how long a leader must wait before it deletes this many keys. It reserves for one entry at a time.</summary>
    public TimeSpan Reserve(long keys, TimeProvider time)
    {
        if (keys <= FreeKeys)
        {
            return TimeSpan.Zero;
        }

        lock (gate)
        {
            var now = time.GetElapsedTime(0);
            var start = freeAt is { } later && later > now - Burst ? later : now - Burst;
            freeAt = start + TimeSpan.FromSeconds((double)keys / KeysPerSecond);
            return start > now ? start - now : TimeSpan.Zero;
        }
    }

    /// <summary>False if too many followers hold rows that they have read ahead. Otherwise call <see cref="Leave"/> later.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref readingFollowers) <= MaxReadingFollowers)
        {
            return true;
        }

        Leave();
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref readingFollowers);
}
