using System.Runtime.CompilerServices;

namespace MultiDc.Server.Pump;

/// <summary>
/// Wakes one loop from any thread. The loop awaits the signal, and continues on its own scheduler, however often the signal was set.
/// Waiting and waking allocate nothing, because a replica does both several times for each write and each tick.
/// </summary>
internal sealed class WakeSignal : ICriticalNotifyCompletion
{
    private readonly Lock gate = new();
    private bool isSet;
    private bool hasEnded;
    private Action? waiter;
    private SynchronizationContext? waiterContext;
    private TaskScheduler? waiterScheduler;

    /// <summary>True if the loop would continue immediately.</summary>
    public bool IsCompleted
    {
        get
        {
            lock (gate)
            {
                return isSet || hasEnded;
            }
        }
    }

    /// <summary>Only one loop may await it at a time. The result is false when the signal has ended.</summary>
    public WakeSignal GetAwaiter() => this;

    /// <summary>Lets the loop continue, now or when it next waits.</summary>
    public void Set() => Wake(ends: false);

    /// <summary>Ends the signal: the loop never waits again.</summary>
    public void End() => Wake(ends: true);

    /// <summary>Resets the signal. The next <see cref="Set"/> wakes the loop again.</summary>
    public void Reset()
    {
        lock (gate)
        {
            isSet = false;
        }
    }

    public bool GetResult()
    {
        lock (gate)
        {
            return !hasEnded;
        }
    }

    public void OnCompleted(Action continuation)
    {
        var context = ExecutionContext.Capture();
        UnsafeOnCompleted(context is null ? continuation : () => ExecutionContext.Run(context, static state => ((Action)state!)(), continuation));
    }

    public void UnsafeOnCompleted(Action continuation)
    {
        var context = SynchronizationContext.Current;
        var scheduler = TaskScheduler.Current;
        lock (gate)
        {
            Invariant.Require(waiter is null, "one loop waits for the signal");
            if (!isSet && !hasEnded)
            {
                (waiter, waiterContext, waiterScheduler) = (continuation, context, scheduler);
                return;
            }
        }

        Schedule(continuation, context, scheduler);
    }

    private void Wake(bool ends)
    {
        Action? woken;
        SynchronizationContext? context;
        TaskScheduler? scheduler;
        lock (gate)
        {
            isSet = true;
            hasEnded |= ends;
            (woken, context, scheduler) = (waiter, waiterContext, waiterScheduler);
            waiter = null;
        }

        if (woken is not null)
        {
            Schedule(woken, context, scheduler!);
        }
    }

    // As the compiler's own awaiters do: the context first, then the scheduler, then the pool.
    private static void Schedule(Action continuation, SynchronizationContext? context, TaskScheduler scheduler)
    {
        if (context is not null)
        {
            context.Post(static state => ((Action)state!)(), continuation);
        }
        else if (scheduler != TaskScheduler.Default)
        {
            Task.Factory.StartNew(continuation, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(static state => state(), continuation, preferLocal: false);
        }
    }
}
