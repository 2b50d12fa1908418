namespace MultiDc.Server.Pump;

/// <summary>
/// One queue of a <see cref="PumpScheduler"/>. What is started on it comes back to it after each await, whichever thread has run it.
/// </summary>
internal sealed class PumpQueue : TaskScheduler
{
    /// <summary>The <see cref="OldestAt"/> of an empty queue.</summary>
    public const long Never = long.MaxValue;

    private readonly Queue<Work> waiting = [];
    private readonly Context context;
    private readonly SendOrPostCallback runTask;
    private long oldestAt = Never;

    public PumpQueue(PumpScheduler scheduler)
    {
        Scheduler = scheduler;
        context = new(this);
        runTask = task => TryExecuteTask((Task)task!);
    }

    public PumpScheduler Scheduler { get; }

    /// <summary>When the first task was queued. Threads compare queues by it, without a lock.</summary>
    public long OldestAt => Volatile.Read(ref oldestAt);

    public int Count
    {
        get
        {
            lock (waiting)
            {
                return waiting.Count;
            }
        }
    }

    /// <summary>The tasks that wait, for debuggers.</summary>
    public Task[] Tasks
    {
        get
        {
            lock (waiting)
            {
                return [.. waiting.Select(static work => work.State).OfType<Task>()];
            }
        }
    }

    /// <summary>Queues a call, and wakes a thread if it needs one.</summary>
    public void Post(SendOrPostCallback callback, object? state)
    {
        if (!PumpWakes.TryGather(this, callback, state))
        {
            var now = Scheduler.Now;
            Add(callback, state, now);
            Scheduler.WakeIfNeeded(now);
        }
    }

    /// <summary>Queues a call. Then call <see cref="PumpScheduler.WakeIfNeeded"/>.</summary>
    public void Add(SendOrPostCallback callback, object? state, long now)
    {
        // A silo that is stopped in a hurry disposes of its services before its grains have closed their pumps. So a tick or a message
        // may still wake such a pump. Ignore that: an exception here would end the process.
        if (Scheduler.HasEnded)
        {
            return;
        }

        lock (waiting)
        {
            waiting.Enqueue(new(callback, state, now));
            Volatile.Write(ref oldestAt, waiting.Peek().QueuedAt);
        }
    }

    /// <summary>False if the queue is empty.</summary>
    public bool TryTake(out Work work)
    {
        lock (waiting)
        {
            var isTaken = waiting.TryDequeue(out work);
            Volatile.Write(ref oldestAt, waiting.TryPeek(out var next) ? next.QueuedAt : Never);
            return isTaken;
        }
    }

    /// <summary>Runs what was taken from this queue.</summary>
    public void Run(Work work)
    {
        SynchronizationContext.SetSynchronizationContext(context);
        work.Callback(work.State);
    }

    protected override void QueueTask(Task task) => Post(runTask, task);

    // Running a continuation on the completing thread would move pump work back to the thread pool.
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => Tasks;

    internal readonly record struct Work(SendOrPostCallback Callback, object? State, long QueuedAt);

    /// <summary>
    /// With the scheduler alone, each continuation would need a task of its own. Continuations that wait for each other would be queued
    /// one after the other, where now they run immediately.
    /// </summary>
    private sealed class Context(PumpQueue queue) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => queue.Post(d, state);

        public override void Send(SendOrPostCallback d, object? state) =>
            throw new NotSupportedException("nobody may wait for a pump's thread");

        public override SynchronizationContext CreateCopy() => this;
    }
}
