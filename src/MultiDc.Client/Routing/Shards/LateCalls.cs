namespace MultiDc.Routing.Shards;

/// <summary>
/// Notices late calls with one timer for all of them. They have the same time limit, so the oldest is always the first to be late.
/// <see cref="ShardAdmission"/> limits their number.
/// </summary>
internal sealed class LateCalls(TimeSpan limit, TimeProvider time)
{
    private readonly Lock access = new();
    private readonly LinkedList<Watched> open = new();
    private ITimer? timer;
    private bool isTimerSet;

    public TimeSpan Limit => limit;

    /// <summary>Completes when the call has ended or is late, or when the token is canceled. Never fails.</summary>
    public Task WaitAsync(Task call, CancellationToken cancellationToken)
    {
        if (call.IsCompleted)
        {
            return Task.CompletedTask;
        }

        var watched = new Watched(this, time.GetTimestamp());
        lock (access)
        {
            watched.Node = open.AddLast(watched);
            if (!isTimerSet)
            {
                isTimerSet = true;
                timer ??= Background.Begin(CreateTimer);
                timer.Change(limit, Timeout.InfiniteTimeSpan);
            }
        }

        call.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(watched.End);
        return cancellationToken.CanBeCanceled ? WaitUnlessCanceledAsync(watched.Task, cancellationToken) : watched.Task;
    }

    private static async Task WaitUnlessCanceledAsync(Task ended, CancellationToken cancellationToken) =>
        await ended.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private ITimer CreateTimer() => time.CreateTimer(_ => ReportLate(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    private void ReportLate()
    {
        while (TakeLate() is { } late)
        {
            late.TrySetResult();
        }
    }

    // The timer is set again each time, because the caller of a late call continues on this thread and may keep it.
    private Watched? TakeLate()
    {
        lock (access)
        {
            if (open.First is not { Value: var oldest })
            {
                isTimerSet = false;
                return null;
            }

            // Timers round down to whole milliseconds.
            var left = limit - time.GetElapsedTime(oldest.Since);
            timer!.Change(TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(left.TotalMilliseconds))), Timeout.InfiniteTimeSpan);
            if (left > TimeSpan.Zero)
            {
                return null;
            }

            open.RemoveFirst();
            return oldest;
        }
    }

    private sealed class Watched(LateCalls owner, long since) : TaskCompletionSource
    {
        public long Since => since;

        public LinkedListNode<Watched>? Node { get; set; }

        public void End()
        {
            lock (owner.access)
            {
                Node!.List?.Remove(Node);
            }

            TrySetResult();
        }
    }
}
