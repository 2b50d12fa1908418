using System.Numerics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Runs the pumps of a silo on threads of their own. Grains use the thread pool, and a few busy ones can block it for longer than an
/// election timeout. A leader whose pump is blocked loses its followers.
/// <para>
/// Each thread has a queue, and each pump belongs to one (<see cref="NextQueue"/>). But one thread serves all queues as long as it keeps
/// up, because to wake a thread for each task would cost much more processor time. If something waits too long, another thread helps.
/// Threads that work side by side keep to their own queues, unless that is empty, or another one is far behind.
/// </para>
/// <para>
/// A thread that has nothing to do commits what the pumps have written, and another one handles new work meanwhile. So everything that
/// arrives during a commit is sent and flushed together. Tasks that are started on the scheduler itself, such as the outboxes, belong to
/// no thread. They run after all that was queued before them, so one parcel takes the frames of all these pumps.
/// If they wait for long while no thread is free, a spare thread runs them. So keepalives leave while all others wait for the store.
/// </para>
/// </summary>
internal sealed class PumpScheduler : TaskScheduler, IDisposable
{
    /// <summary>The greatest number of threads. Each has a bit in a word.</summary>
    public const int MaxThreads = 64;

    /// <summary>
    /// After this many tasks, and those that wait then, writes are committed even if more tasks have come. These may belong to pumps that
    /// only read.
    /// </summary>
    private const int TasksBetweenCommits = 64;

    /// <summary>A commit waits for at most this many further tasks.</summary>
    private const int MaxTasksBeforeCommit = 1024;

    private const int SpareAfterMs = 25;

    private readonly Lock waking = new();
    private readonly PumpQueue[] queues;
    private readonly PumpQueue shared;
    private readonly SendOrPostCallback runTask;
    private readonly Thread[] threads;

    // A thread without work sleeps immediately. Ready-made events spin before they sleep. With as many pump threads as processors, and
    // several silos on a machine, that wastes a lot of processor time.
    private readonly object[] beds;
    private readonly IWriterCommits? store;
    private readonly TimeProvider time;
    private readonly IDisposable? ticks;
    private readonly long patience;

    // A bit for each thread. One that commits is in neither.
    private ulong sleeping;
    private ulong working;
    private uint pumps;
    private Task spare = Task.CompletedTask;
    private volatile bool isOneWaking;
    private volatile bool hasEnded;

    [ThreadStatic]
    private static PumpScheduler? current;

    [ThreadStatic]
    private static PumpScheduler? committing;

    /// <param name="threadCount">The greatest number of threads that work at the same time.</param>
    /// <param name="store">The store of the pumps, if it lets them commit.</param>
    /// <param name="time">The clock for waiting tasks. Null: the system's.</param>
    /// <param name="ticks">Regularly checks whether a thread is delayed. Null: only those who queue or take a task check.</param>
    public PumpScheduler(int threadCount, IWriterCommits? store = null, TimeProvider? time = null, ITickSource? ticks = null)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(threadCount, MaxThreads);
        this.time = time ?? TimeProvider.System;

        // How long a task may wait before another thread is woken. With two processors that is longer than several flushes, and a fraction
        // of a heartbeat interval. With more, it is likelier that one is idle.
        patience = this.time.TimestampFrequency * Math.Max(1, 20 / threadCount) / 1000;
        if (store is not null && threadCount > 1)
        {
            // A single thread could not send heartbeats while it waits for the disk.
            this.store = store;
            store.CommitsHere = () => current == this;
        }

        runTask = task => TryExecuteTask((Task)task!);
        shared = new(this);
        queues = [.. Enumerable.Range(0, threadCount).Select(_ => new PumpQueue(this))];
        beds = [.. queues.Select(static _ => new object())];
        threads = [.. Enumerable.Range(0, threadCount).Select(thread => new Thread(() => Run(thread))
        {
            IsBackground = true,
            Name = $"multidc-pump-{thread}",
            Priority = ThreadPriority.AboveNormal,
        })];
        working = ulong.MaxValue >> (MaxThreads - threadCount);
        Array.ForEach(threads, static thread => thread.UnsafeStart());
        this.ticks = ticks?.Register(WakeHelper);
    }

    public override int MaximumConcurrencyLevel => threads.Length;

    public long Now => time.GetTimestamp();

    public bool HasEnded => hasEnded;

    /// <summary>The number of tasks that no thread has taken yet.</summary>
    internal int Waiting => shared.Count + queues.Sum(static queue => queue.Count);

    /// <summary>The number of threads without work.</summary>
    internal int Sleeping => BitOperations.PopCount(Volatile.Read(ref sleeping));

    /// <summary>The queue for a new pump. The threads get them by turns.</summary>
    public PumpQueue NextQueue() => queues[(Interlocked.Increment(ref pumps) - 1) % (uint)queues.Length];

    /// <summary>Wakes a thread if a task waits, and no thread works, or the task has waited too long.</summary>
    public void WakeIfNeeded(long now)
    {
        // Either this sees that a thread has stopped working, or that thread sees the task.
        Interlocked.MemoryBarrier();
        if (FindThreadToWake(now) is null)
        {
            return;
        }

        lock (waking)
        {
            if (FindThreadToWake(now) is { } thread)
            {
                Wake(thread);
            }
        }
    }

    /// <summary>Ends the threads when the queues are empty; tasks queued later never run.</summary>
    public void Dispose()
    {
        ticks?.Dispose();
        lock (waking)
        {
            hasEnded = true;
            while (sleeping != 0)
            {
                Wake(BitOperations.TrailingZeroCount(sleeping));
            }
        }

        foreach (var thread in threads.Where(static t => t != Thread.CurrentThread))
        {
            thread.Join();
        }
    }

    protected override void QueueTask(Task task) => shared.Post(runTask, task);

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => shared.Tasks;

    private static ulong BitOf(int thread) => 1UL << thread;

    private int? FindThreadToWake(long now)
    {
        var asleep = Volatile.Read(ref sleeping);
        if (asleep == 0 || FindOldest() is not (not PumpQueue.Never and var oldestAt, var owner))
        {
            return null;
        }

        // A thread that commits queues something only when the flush is over. So it is free in a moment.
        var first = BitOperations.TrailingZeroCount(asleep);
        if (Volatile.Read(ref working) == 0 && committing != this)
        {
            return first;
        }

        // One helper at a time: the last one may be enough.
        return isOneWaking || now - oldestAt <= patience ? null
            : owner is { } thread && (asleep & BitOf(thread)) != 0 ? thread
            : first;
    }

    private (long At, int? Owner) FindOldest()
    {
        (long At, int? Owner) oldest = (shared.OldestAt, null);
        for (var i = 0; i < queues.Length; i++)
        {
            if (queues[i].OldestAt is var at && at < oldest.At)
            {
                oldest = (at, i);
            }
        }

        return oldest;
    }

    // If a thread is delayed by the disk or a long task, and nobody queues anything meanwhile, tasks and writes may still wait.
    private void WakeHelper()
    {
        lock (waking)
        {
            if (sleeping != 0 && Sleeping < threads.Length)
            {
                Wake(BitOperations.TrailingZeroCount(sleeping));
            }
            else if (sleeping == 0 && spare.IsCompleted && shared.OldestAt < Now - (time.TimestampFrequency * SpareAfterMs / 1000))
            {
                spare = Task.Factory.StartNew(RunShared, CancellationToken.None, TaskCreationOptions.LongRunning, Default);
            }
        }
    }

    private void RunShared()
    {
        while (shared.TryTake(out var work))
        {
            shared.Run(work);
        }
    }

    // Under the lock.
    private void Wake(int thread)
    {
        isOneWaking = true;
        Interlocked.Or(ref working, BitOf(thread));
        Interlocked.And(ref sleeping, ~BitOf(thread));
        lock (beds[thread])
        {
            Monitor.Pulse(beds[thread]);
        }
    }

    private void Run(int thread)
    {
        current = this;
        do
        {
            if (RunTasks(thread, TasksBetweenCommits))
            {
                // The rest of a large parcel shares the flush. Each thread that works does its part.
                RunTasks(thread, Math.Min(Waiting / BitOperations.PopCount(Volatile.Read(ref working)), MaxTasksBeforeCommit));
            }
        }
        while (Commit(thread) || Sleep(thread));
    }

    // False if there were fewer.
    private bool RunTasks(int thread, int count)
    {
        while (count > 0 && ChooseQueue(thread) is { } queue)
        {
            if (queue.TryTake(out var work))
            {
                if (Volatile.Read(ref sleeping) != 0)
                {
                    WakeIfNeeded(Now);
                }

                queue.Run(work);
                count--;
            }
        }

        return count == 0;
    }

    // The queue with the oldest task. The tasks of another thread that works count as younger, so it keeps them unless it is stuck.
    private PumpQueue? ChooseQueue(int thread)
    {
        var others = Volatile.Read(ref working) & ~BitOf(thread);
        var (chosenAt, oldestAt) = (PumpQueue.Never, PumpQueue.Never);
        PumpQueue? chosen = null;
        for (var i = 0; i < queues.Length; i++)
        {
            var at = queues[i].OldestAt;
            if (at != PumpQueue.Never)
            {
                oldestAt = Math.Min(oldestAt, at);
                at += (others & BitOf(i)) != 0 ? patience : 0;
                (chosen, chosenAt) = at < chosenAt ? (queues[i], at) : (chosen, chosenAt);
            }
        }

        return shared.OldestAt < oldestAt ? shared : chosen;
    }

    // False if nothing waited for it.
    private bool Commit(int thread)
    {
        if (store is null)
        {
            return false;
        }

        Interlocked.And(ref working, ~BitOf(thread));
        WakeIfNeeded(Now);
        committing = this;
        var hasCommitted = store.CommitWaiting();
        committing = null;
        Interlocked.Or(ref working, BitOf(thread));
        return hasCommitted;
    }

    // Returns at once if a task waits. False if the thread must end.
    private bool Sleep(int thread)
    {
        var bit = BitOf(thread);
        if (FindOldest().At != PumpQueue.Never)
        {
            return true;
        }

        lock (waking)
        {
            if (hasEnded)
            {
                return FindOldest().At != PumpQueue.Never;
            }

            Interlocked.Or(ref sleeping, bit);
            Interlocked.And(ref working, ~bit);
            if (FindOldest().At != PumpQueue.Never)
            {
                Interlocked.Or(ref working, bit);
                Interlocked.And(ref sleeping, ~bit);
                return true;
            }
        }

        lock (beds[thread])
        {
            while ((Volatile.Read(ref sleeping) & bit) != 0)
            {
                Monitor.Wait(beds[thread]);
            }
        }

        // Yield first. The thread that woke this one may have more work for it, and so may others. If there are more threads than
        // processors, they add it now. Then one round of messages and one flush handle all of it, instead of several. Yield twice, because
        // a thread that has just slept is often the next to run. On a machine with idle processors this takes no time.
        Thread.Yield();
        Thread.Yield();
        isOneWaking = false;
        return true;
    }
}
