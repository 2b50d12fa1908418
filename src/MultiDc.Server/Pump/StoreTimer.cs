namespace MultiDc.Server.Pump;

/// <summary>The recent delays of a store.</summary>
/// <param name="Flush">The 90th percentile of its flushes.</param>
/// <param name="Unfinished">How long it has been busy without finishing anything.</param>
/// <param name="Idle">How long it has had nothing to write.</param>
internal readonly record struct StoreDelay(TimeSpan Flush, TimeSpan Unfinished, TimeSpan Idle);

/// <summary>
/// Times a sample of the silo's durable writes, so it works with every kind of store. The wait for an earlier flush is not counted, or a
/// busy store would look twice as slow as an idle one with the same disk. Any thread may use it.
/// </summary>
internal sealed class StoreTimer(TimeProvider time)
{
    private static readonly TimeSpan SampleEvery = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan SameFlush = TimeSpan.FromMilliseconds(5);

    private readonly Lock gate = new();
    private readonly long startedAt = time.GetTimestamp();
    private readonly DelayWindow flushes = new();

    // These are bounded because each replica has one write and one round at a time.
    private readonly List<(Task Write, TimeSpan BegunAt)> open = [];
    private readonly Dictionary<object, TimeSpan> blockedSince = [];
    private TimeSpan lastEnd;
    private long sampleAtTicks;
    private Task? lastSkipped;

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    /// <summary>Call this when a durable write has begun.</summary>
    public void Watch(Task write)
    {
        var now = Now;
        if (now.Ticks < Volatile.Read(ref sampleAtTicks))
        {
            Volatile.Write(ref lastSkipped, write);
            return;
        }

        Volatile.Write(ref sampleAtTicks, (now + SampleEvery).Ticks);

        // This write may wait for the flush of a skipped one, and would then be charged for both.
        SampleSkipped(now);
        Sample(write, now);
    }

    /// <summary>A replica makes no progress because it waits for the store, for example for a row.</summary>
    public void NoteBlocked(object replica)
    {
        lock (gate)
        {
            blockedSince.TryAdd(replica, Now);
        }
    }

    public void NoteUnblocked(object replica)
    {
        lock (gate)
        {
            blockedSince.Remove(replica);
        }
    }

    public StoreDelay Read()
    {
        lock (gate)
        {
            CollectFinished();
            var now = Now;

            // If a write outside the sample hangs, its replica begins no other that could be timed.
            if (open.Count == 0)
            {
                SampleSkipped(now);
            }

            var waitingSince = open.Count == 0 ? now : Later(open[0].BegunAt, lastEnd);
            var idle = open.Count == 0 ? now - lastEnd : TimeSpan.Zero;
            return new(flushes.Read(now), now - blockedSince.Values.Append(waitingSince).Min(), idle);
        }
    }

    private static TimeSpan Later(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private void SampleSkipped(TimeSpan now)
    {
        if (Interlocked.Exchange(ref lastSkipped, null) is { IsCompleted: false } skipped)
        {
            Sample(skipped, now);
        }
    }

    private void Sample(Task write, TimeSpan now)
    {
        lock (gate)
        {
            open.Add((write, now));
        }

        write.GetAwaiter().UnsafeOnCompleted(CollectFinished);
    }

    private void CollectFinished()
    {
        lock (gate)
        {
            var now = Now;
            while (open.FindIndex(static one => one.Write.IsCompleted) is >= 0 and var index)
            {
                var begunAt = open[index].BegunAt;
                open.RemoveAt(index);
                var took = now - Later(begunAt, lastEnd);
                if (begunAt >= lastEnd || took > SameFlush)
                {
                    flushes.Add(took, covered: took, now);
                }

                lastEnd = now;
            }
        }
    }
}
