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
        var late = new List<Watched>();
        lock (access)
        {
            var now = time.GetTimestamp();
            while (open.First is { Value: var oldest } && time.GetElapsedTime(oldest.Since, now) >= limit)
            {
                open.RemoveFirst();
                late.Add(oldest);
            }

            isTimerSet = open.Count > 0;
            if (open.First is { Value: var next })
            {
                timer!.Change(limit - time.GetElapsedTime(next.Since, now), Timeout.InfiniteTimeSpan);
            }
        }

        late.ForEach(static one => one.TrySetResult());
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
