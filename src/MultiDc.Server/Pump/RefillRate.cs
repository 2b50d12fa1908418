using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Limits how many bytes per second all replicas of a silo together send in snapshots. Each chunk waits here until it may be sent. A
/// snapshot has only one waiting chunk at a time, so all snapshots get the same share.
/// <para>
/// If the rate changes, it applies to the waiting chunks at once. The limiters of System.Threading.RateLimiting cannot change their rate.
/// </para>
/// </summary>
internal sealed class RefillRate : IDisposable
{
    /// <summary>
    /// If less than allowed was sent in this time, the rest may be sent later. Timers are late on a busy machine, and would lower the rate.
    /// </summary>
    public static readonly TimeSpan MaxSaved = TimeSpan.FromMilliseconds(50);

    /// <summary>The least rate that can be set.</summary>
    public const long Least = 64 * 1024;

    /// <summary>The greatest rate that can be set.</summary>
    public const long Most = 1L << 40;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    private readonly Lock gate = new();
    private readonly Queue<Turn> waiting = [];
    private readonly TimeProvider time;
    private readonly ReplicaMetrics metrics;
    private readonly ITimer timer;
    private long bytesPerSecond;
    private double free;
    private long countedAt;

    /// <summary>Limits what is sent from now on.</summary>
    /// <param name="bytesPerSecond">The rate, until it is changed.</param>
    /// <param name="time">The clock.</param>
    /// <param name="metrics">Records what was sent, and how long it waited.</param>
    public RefillRate(long bytesPerSecond, TimeProvider time, ReplicaMetrics metrics)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(bytesPerSecond);
        (this.bytesPerSecond, this.time, this.metrics) = (bytesPerSecond, time, metrics);
        ConfiguredBytesPerSecond = bytesPerSecond;
        (free, countedAt) = (MaxFree, time.GetTimestamp());
        timer = time.CreateTimer(static rate => ((RefillRate)rate!).LetGo(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The rate that it began with.</summary>
    public long ConfiguredBytesPerSecond { get; }

    /// <summary>The rate. It can be changed at any time.</summary>
    public long BytesPerSecond
    {
        get => Interlocked.Read(ref bytesPerSecond);
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
            lock (gate)
            {
                Count();
                Interlocked.Exchange(ref bytesPerSecond, value);
                LetGo();
            }
        }
    }

    private double MaxFree => MaxSaved.TotalSeconds * bytesPerSecond;

    /// <summary>Ends when the bytes may be sent.</summary>
    /// <param name="bytes">How many.</param>
    /// <param name="stopping">Ends the wait at once. The bytes do not count then.</param>
    public Task WaitAsync(long bytes, CancellationToken stopping)
    {
        var turn = new Turn(bytes, time.GetTimestamp());
        lock (gate)
        {
            turn.GivingUp = stopping.UnsafeRegister(static turn => ((Turn)turn!).TrySetCanceled(), turn);
            waiting.Enqueue(turn);
            LetGo();
        }

        return turn.Task;
    }

    /// <summary>Counts bytes that are sent without waiting. Others wait longer because of them.</summary>
    public void Pass(long bytes)
    {
        lock (gate)
        {
            Count();
            Spend(bytes);
        }
    }

    public void Dispose() => timer.Dispose();

    private void LetGo()
    {
        lock (gate)
        {
            Count();

            // A chunk may be larger than MaxFree. So it may leave as soon as "free" is not negative, and is subtracted afterwards.
            while (free >= 0 && waiting.TryDequeue(out var next))
            {
                next.GivingUp.Unregister();
                if (next.TrySetResult())
                {
                    Spend(next.Bytes);
                    metrics.SnapshotWaits.Add(time.GetElapsedTime(next.Since).TotalSeconds);
                }
            }

            if (waiting.Count > 0)
            {
                var pause = Math.Min(Math.Ceiling(1000 * -free / bytesPerSecond), MaxPause.TotalMilliseconds);
                timer.Change(TimeSpan.FromMilliseconds(pause), Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Count()
    {
        var now = time.GetTimestamp();
        free = Math.Min(free + (time.GetElapsedTime(countedAt, now).TotalSeconds * bytesPerSecond), MaxFree);
        countedAt = now;
    }

    private void Spend(long bytes)
    {
        free -= bytes;
        metrics.SnapshotBytesSent.Add(bytes);
    }

    /// <summary>A chunk that waits.</summary>
    private sealed class Turn(long bytes, long since) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;

        public long Since => since;

        public CancellationTokenRegistration GivingUp { get; set; }
    }
}
