namespace MultiDc.Server.StateMachine;

/// <summary>
/// The watchers that wait for a change. The pump only reports that something has changed. A thread of the pool finds the watchers of the
/// changed keys and wakes them, so many watchers cost the pump nothing.
/// </summary>
internal sealed partial class ChangeHistory : IThreadPoolWorkItem
{
    private readonly Lock waitersGate = new();
    private readonly WaiterIndex waiters = new();
    private int waiting;
    private int isWaking;

    // The revision up to which watchers were notified.
    private Revision wokenUpTo;

    /// <summary>The number of waiting watchers.</summary>
    public int Waiting => Volatile.Read(ref waiting);

    /// <summary>For tests: the number of keys and prefixes that are remembered because somebody waits for them.</summary>
    internal int WatchedKeys
    {
        get
        {
            lock (waitersGate)
            {
                return waiters.Count;
            }
        }
    }

    /// <summary>True if a watch that continues here misses the changes since it stopped. Only for tests that must notice this.</summary>
    public bool UnsafeResumeFromNow => options.UnsafeResumeFromNow;

    /// <summary>
    /// Starts to wait for a change after the revision. Null if too many watchers wait. Changes that exist already do not end the wait. So
    /// read once more before you await it, and always call <see cref="Leave"/>.
    /// </summary>
    public HistoryWaiter? TryWait(WatchFilter filter, Revision after)
    {
        var waiter = new HistoryWaiter(filter, after);
        lock (waitersGate)
        {
            if (waiting >= options.MaxWaiting)
            {
                return null;
            }

            if (waiting == 0)
            {
                // Watchers read once more before they wait, so existing changes need no notification.
                wokenUpTo = UpTo;
            }

            waiters.Add(waiter);

            // Register the watcher before it reads the history. So if a change is added after that, the watcher is seen.
            Interlocked.Increment(ref waiting);
        }

        metrics?.WatchersWaiting.Add(1);
        return waiter;
    }

    /// <summary>
    /// Returns the revision up to which the waiter's keys are known to be unchanged. The history may have forgotten these revisions.
    /// </summary>
    /// <param name="waiter">A watcher that has not left.</param>
    /// <param name="read">The end of the history, which it has read without a match after it began to wait.</param>
    public Revision UnchangedUpTo(HistoryWaiter waiter, Revision read)
    {
        lock (waitersGate)
        {
            return new(Math.Max(read.Value, (waiter.UnchangedUpTo ?? wokenUpTo).Value));
        }
    }

    /// <summary>Ends a wait.</summary>
    public void Leave(HistoryWaiter waiter)
    {
        lock (waitersGate)
        {
            waiters.Remove(waiter);
            Interlocked.Decrement(ref waiting);
        }

        metrics?.WatchersWaiting.Add(-1);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Volatile.Write(ref isWaking, 0);
        WakeMatching();
    }

    /// <summary>Compares the new changes with the waiting watchers, and wakes those whose keys have changed.</summary>
    public void WakeMatching()
    {
        var woken = new List<HistoryWaiter>();
        while (TakeThoseWhoWaitForNext(woken))
        {
            woken.ForEach(static waiter => waiter.Wake());
            woken.Clear();
        }
    }

    // False if there is nothing new.
    private bool TakeThoseWhoWaitForNext(List<HistoryWaiter> woken)
    {
        lock (waitersGate)
        {
            var before = wokenUpTo;
            var changes = CopyNext(out var hasGap);
            if (hasGap)
            {
                foreach (var waiter in waiters.All())
                {
                    waiter.UnchangedUpTo ??= before;
                }
            }

            foreach (var change in changes)
            {
                waiters.Take(change, woken);
            }

            return changes.Length > 0;
        }
    }

    // The changes of which watchers were not notified yet. If some of them are already forgotten, watchers find that out when they read
    // again.
    private Change[] CopyNext(out bool hasGap)
    {
        lock (gate)
        {
            var from = IndexAfter(wokenUpTo);
            var to = Math.Min(from + MaxScanned, count);
            while (to > from && to < count && At(to).Revision == At(to - 1).Revision)
            {
                to++;
            }

            var changes = new Change[to - from];
            for (var i = 0; i < changes.Length; i++)
            {
                changes[i] = At(from + i);
            }

            hasGap = wokenUpTo.Value < compactedTo.Value;
            wokenUpTo = to < count ? changes[^1].Revision : upTo;
            return changes;
        }
    }

    private void WakeThoseWhoWait()
    {
        if (Volatile.Read(ref waiting) > 0 && Interlocked.Exchange(ref isWaking, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    public void WakeAll()
    {
        HistoryWaiter[] all;
        lock (waitersGate)
        {
            all = waiters.All();
        }

        Array.ForEach(all, static waiter => waiter.Wake());
    }
}

/// <summary>One watcher that waits for a change.</summary>
internal sealed class HistoryWaiter(WatchFilter filter, Revision after)
{
    private readonly TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public WatchFilter Filter => filter;

    public Revision After => after;

    /// <summary>The revision before the first change that matched, or that was forgotten unseen. Null: there was none.</summary>
    public Revision? UnchangedUpTo { get; set; }

    /// <summary>Completes when a watched key has changed, or when the history has ended or been reset.</summary>
    public Task Changed => changed.Task;

    public void Wake() => changed.TrySetResult();
}
