namespace MultiDc.Server.StateMachine;

/// <summary>
/// The watchers that wait for a change. The pump only reports that something has changed. A thread of the pool finds the watchers of the
/// changed keys and wakes them, so many watchers cost the pump nothing.
/// </summary>
internal sealed partial class ChangeHistory : IThreadPoolWorkItem
{
    private readonly Lock waitersGate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, HashSet<HistoryWaiter>> byKey = new(ByteMemoryComparer.Instance);
    private readonly HashSet<HistoryWaiter> byPrefix = [];
    private int waiting;
    private int isWaking;

    // The revision up to which watchers were notified.
    private Revision wokenUpTo;

    /// <summary>The number of waiting watchers.</summary>
    public int Waiting => Volatile.Read(ref waiting);

    /// <summary>For tests: the number of keys that are remembered because somebody waits for them.</summary>
    internal int WatchedKeys
    {
        get
        {
            lock (waitersGate)
            {
                return byKey.Count;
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

            if (filter.IsPrefix)
            {
                byPrefix.Add(waiter);
            }
            else if (byKey.TryGetValue(filter.Bytes, out var others))
            {
                others.Add(waiter);
            }
            else
            {
                byKey.Add(filter.Bytes, [waiter]);
            }

            // Register the watcher before it reads the history. So if a change is added after that, the watcher is seen.
            Interlocked.Increment(ref waiting);
        }

        metrics?.WatchersWaiting.Add(1);
        return waiter;
    }

    /// <summary>Ends a wait.</summary>
    public void Leave(HistoryWaiter waiter)
    {
        lock (waitersGate)
        {
            var key = waiter.Filter.Bytes;
            if (waiter.Filter.IsPrefix)
            {
                byPrefix.Remove(waiter);
            }
            else if (byKey.TryGetValue(key, out var others))
            {
                // A watcher that was woken is no longer registered.
                others.Remove(waiter);
                if (others.Count == 0)
                {
                    byKey.Remove(key);
                }
            }

            Interlocked.Decrement(ref waiting);
        }

        metrics?.WatchersWaiting.Add(-1);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Volatile.Write(ref isWaking, 0);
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
            if (!CopyNext(out var changes))
            {
                return false;
            }

            foreach (var change in changes)
            {
                if (byKey.TryGetValue(change.Key, out var waiters))
                {
                    Take(waiters, change, woken);
                }

                Take(byPrefix, change, woken);
            }

            return true;
        }
    }

    private static void Take(HashSet<HistoryWaiter> waiters, in Change change, List<HistoryWaiter> woken)
    {
        foreach (var waiter in waiters)
        {
            if (change.Revision.Value > waiter.After.Value && waiter.Filter.Matches(change.Key.Span))
            {
                // A watcher that was woken need not be found again.
                waiters.Remove(waiter);
                woken.Add(waiter);
            }
        }
    }

    // The changes of which watchers were not notified yet. If some of them are already forgotten, watchers find that out when they read
    // again.
    private bool CopyNext(out Change[] changes)
    {
        lock (gate)
        {
            var from = IndexAfter(wokenUpTo);
            var to = Math.Min(from + MaxScanned, count);
            while (to > from && to < count && At(to).Revision == At(to - 1).Revision)
            {
                to++;
            }

            changes = new Change[to - from];
            for (var i = 0; i < changes.Length; i++)
            {
                changes[i] = At(from + i);
            }

            wokenUpTo = changes.Length > 0 ? changes[^1].Revision : wokenUpTo;
            return changes.Length > 0;
        }
    }

    private void WakeThoseWhoWait()
    {
        if (Volatile.Read(ref waiting) > 0 && Interlocked.Exchange(ref isWaking, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void WakeAll()
    {
        HistoryWaiter[] all;
        lock (waitersGate)
        {
            all = [.. byPrefix, .. byKey.Values.SelectMany(static waiters => waiters)];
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

    /// <summary>Completes when a watched key has changed, or when the history has ended or been reset.</summary>
    public Task Changed => changed.Task;

    public void Wake() => changed.TrySetResult();
}
