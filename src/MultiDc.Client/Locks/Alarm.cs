using MultiDc.Client.Clocks;

namespace MultiDc.Client.Locks;

/// <summary>
/// A timer that needs no thread of the pool. Before a thread runs a callback, it makes sure that another one waits for the next alarm. So a
/// callback may block. Threads end when they have nothing to do.
/// </summary>
/// <param name="ring">The callback. It can still run just after the alarm was changed.</param>
internal sealed class Alarm(Action ring) : ITimer
{
    private static readonly TimeSpan IdleLife = TimeSpan.FromSeconds(20);

    // A wait does not count a suspension of the machine.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);
    private static readonly SortedSet<Alarm> Pending =
        new(Comparer<Alarm>.Create(static (one, other) => (one.dueAt, one.number).CompareTo((other.dueAt, other.number))));

    private static long lastNumber;
    private static int idleThreads;

    private readonly long number = Interlocked.Increment(ref lastNumber);
    private readonly Action ring = ring;
    private TimeSpan dueAt;
    private bool isDisposed;

    private static TimeSpan Now => BootClock.Instance.GetElapsedTime(0);

    /// <summary>False for a clock with timers of its own, such as that of a test.</summary>
    public static bool Suits(TimeProvider time) => time == TimeProvider.System
        || new Func<TimerCallback, object?, TimeSpan, TimeSpan, ITimer>(time.CreateTimer).Method.DeclaringType == typeof(TimeProvider);

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(period, Timeout.InfiniteTimeSpan);
        lock (Pending)
        {
            Pending.Remove(this);
            if (!isDisposed && dueTime != Timeout.InfiniteTimeSpan)
            {
                dueAt = Now + dueTime;
                Pending.Add(this);
                if (Pending.Min == this)
                {
                    WakeThread();
                }
            }

            return !isDisposed;
        }
    }

    public void Dispose()
    {
        lock (Pending)
        {
            isDisposed = true;
            Pending.Remove(this);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private static void WakeThread()
    {
        if (idleThreads > 0)
        {
            Monitor.Pulse(Pending);
            return;
        }

        new Thread(Run) { IsBackground = true, Name = "MultiDc alarm" }.UnsafeStart();
        idleThreads++;
    }

    private static void Run()
    {
        while (TakeDue() is { } alarm)
        {
            try
            {
                alarm.ring();
            }
            catch (Exception exception)
            {
                // An application's callback or logger must not end the process. TaskScheduler.UnobservedTaskException reports this.
                _ = Task.FromException(exception);
            }

            lock (Pending)
            {
                idleThreads++;
            }
        }
    }

    // Null if this thread is not needed any more.
    private static Alarm? TakeDue()
    {
        var endsAt = Now + IdleLife;
        lock (Pending)
        {
            while (true)
            {
                var (first, now) = (Pending.Min, Now);
                var due = first?.dueAt <= now ? first : null;
                if (due is not null || (now >= endsAt && (first is null || idleThreads > 1)))
                {
                    idleThreads--;
                    if (due is not null)
                    {
                        Pending.Remove(due);
                    }

                    try
                    {
                        if (Pending.Count > 0)
                        {
                            WakeThread();
                        }
                    }
                    catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
                    {
                        // The system allows no more threads. The next alarm waits until a callback returns.
                        _ = Task.FromException(exception);
                    }

                    return due;
                }

                var waitMs = first is null
                    ? IdleLife.TotalMilliseconds
                    : Math.Min((first.dueAt - now).TotalMilliseconds, LongestWait.TotalMilliseconds);
                Monitor.Wait(Pending, (int)waitMs + 1);
            }
        }
    }
}
