using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Runs the pumps of a silo on threads of their own. Grains use the thread pool, and a few busy ones can block it for longer than an
/// election timeout. A leader whose pump is blocked loses its followers.
/// <para>
/// One thread does all the work as long as it keeps up. If something waits too long, another thread helps. A thread that has nothing to do
/// commits what its pumps have written, and another one handles new work meanwhile. So everything that arrives during a commit is sent and
/// flushed together, and threads are rarely woken. To wake a thread for each task would cost much more processor time.
/// </para>
/// </summary>
internal sealed class PumpScheduler : TaskScheduler, IDisposable
{
    /// <summary>
    /// The time that a task may wait before another thread is woken for it. It is longer than several flushes, and a fraction of a
    /// heartbeat interval.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(10);

    /// <summary>After this many tasks, writes are committed even if more tasks wait. These may belong to pumps that only read.</summary>
    private const int MaxTasksBetweenCommits = 64;

    // A thread without work sleeps immediately. Ready-made blocking queues spin before they sleep. With as many pump threads as processors,
    // and several silos on a machine, that wastes a lot of processor time.
    private readonly Queue<QueuedWork> queue = [];
    private readonly Context context;
    private readonly Thread[] threads;
    private readonly IWriterCommits? store;
    private readonly TimeProvider time;
    private readonly IDisposable? ticks;
    private int sleeping;
    private int committing;
    private bool ended;

    [ThreadStatic]
    private static PumpScheduler? current;

    /// <param name="threadCount">The greatest number of threads that work at the same time.</param>
    /// <param name="store">The store of the pumps, if it lets them commit.</param>
    /// <param name="time">The clock for waiting tasks. Null: the system's.</param>
    /// <param name="ticks">Regularly checks whether a thread is delayed. Null: only those who queue a task check.</param>
    public PumpScheduler(int threadCount, IWriterCommits? store = null, TimeProvider? time = null, ITickSource? ticks = null)
    {
        this.time = time ?? TimeProvider.System;
        context = new(this);
        if (store is not null && threadCount > 1)
        {
            // A single thread could not send heartbeats while it waits for the disk.
            this.store = store;
            store.CommitsHere = () => current == this;
        }

        threads = new Thread[threadCount];
        for (var i = 0; i < threads.Length; i++)
        {
            threads[i] = new Thread(Run) { IsBackground = true, Name = $"multidc-pump-{i}", Priority = ThreadPriority.AboveNormal };
            threads[i].UnsafeStart();
        }

        this.ticks = ticks?.Register(WakeHelper);
    }

    public override int MaximumConcurrencyLevel => threads.Length;

    /// <summary>The number of tasks that no thread has taken yet.</summary>
    internal int Waiting
    {
        get
        {
            lock (queue)
            {
                return queue.Count;
            }
        }
    }

    /// <summary>Ends the threads when the queue is empty; tasks queued later never run.</summary>
    public void Dispose()
    {
        ticks?.Dispose();
        lock (queue)
        {
            ended = true;
            Monitor.PulseAll(queue);
        }

        foreach (var thread in threads.Where(static t => t != Thread.CurrentThread))
        {
            thread.Join();
        }
    }

    /// <summary>The number of threads without work.</summary>
    internal int Sleeping
    {
        get
        {
            lock (queue)
            {
                return sleeping;
            }
        }
    }

    // If a thread is delayed by the disk or a long task, and nobody queues anything meanwhile, tasks and writes may still wait.
    private void WakeHelper()
    {
        lock (queue)
        {
            if (sleeping > 0 && sleeping < threads.Length)
            {
                sleeping--;
                Monitor.Pulse(queue);
            }
        }
    }

    protected override void QueueTask(Task task) => Queue(task, null);

    private void Queue(object work, object? state)
    {
        var now = time.GetTimestamp();
        lock (queue)
        {
            // A silo that is stopped in a hurry disposes of its services before its grains have closed their pumps. So a tick or a message
            // may still wake such a pump. Ignore that: an exception here would end the process.
            if (ended)
            {
                return;
            }

            queue.Enqueue(new(work, state, now));
            if (IsNobodyFree || (sleeping > 0 && time.GetElapsedTime(queue.Peek().QueuedAt, now) > Patience))
            {
                sleeping--;
                Monitor.Pulse(queue);
            }
        }
    }

    /// <summary>True if a thread must be woken, because all threads that are awake wait for the disk.</summary>
    private bool IsNobodyFree => sleeping > 0 && threads.Length - sleeping == committing;

    // Running a continuation on the completing thread would move pump work back to the thread pool.
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks()
    {
        lock (queue)
        {
            return queue.Select(static queued => queued.Work).OfType<Task>().ToArray();
        }
    }

    private void Run()
    {
        current = this;
        SynchronizationContext.SetSynchronizationContext(context);
        var tasksSinceCommit = 0;
        while (TryTake(out var work) || CommitOrSleep())
        {
            if (work.Work is null)
            {
                tasksSinceCommit = 0;
                continue;
            }

            if (work.Work is SendOrPostCallback callback)
            {
                callback(work.State);
            }
            else
            {
                TryExecuteTask((Task)work.Work);
            }

            if (++tasksSinceCommit >= MaxTasksBetweenCommits)
            {
                tasksSinceCommit = 0;
                Commit();
            }
        }
    }

    private bool TryTake(out QueuedWork work)
    {
        lock (queue)
        {
            return queue.TryDequeue(out work);
        }
    }

    // False if nothing waited for it.
    private bool Commit()
    {
        if (store is null)
        {
            return false;
        }

        lock (queue)
        {
            committing++;
            if (queue.Count > 0 && IsNobodyFree)
            {
                sleeping--;
                Monitor.Pulse(queue);
            }
        }

        var hasCommitted = store.CommitWaiting();
        lock (queue)
        {
            committing--;
        }

        return hasCommitted;
    }

    // False if the thread must end.
    private bool CommitOrSleep()
    {
        if (Commit())
        {
            return true;
        }

        lock (queue)
        {
            if (queue.Count == 0)
            {
                if (ended)
                {
                    return false;
                }

                // The caller that wakes a thread removes it from the count.
                sleeping++;
                Monitor.Wait(queue);
            }
            else
            {
                return true;
            }
        }

        // Yield first. The thread that woke this one may have more work for it, and so may others. If there are more threads than
        // processors, they add it now. Then one round of messages and one flush handle all of it, instead of several. Yield twice, because
        // a thread that has just slept is often the next to run. On a machine with idle processors this takes no time.
        Thread.Yield();
        Thread.Yield();
        return true;
    }

    /// <summary>A <see cref="Task"/>, or a <see cref="SendOrPostCallback"/> with its state; neither: nothing was there.</summary>
    private readonly record struct QueuedWork(object? Work, object? State, long QueuedAt);

    /// <summary>
    /// The synchronization context for continuations on these threads. With the scheduler alone, each continuation would need a task of its
    /// own. Continuations that wait for each other would be queued one after the other, where now they run immediately.
    /// </summary>
    private sealed class Context(PumpScheduler scheduler) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => scheduler.Queue(d, state);

        public override void Send(SendOrPostCallback d, object? state) => throw new NotSupportedException("nobody may wait for a pump's thread");

        public override SynchronizationContext CreateCopy() => this;
    }
}
