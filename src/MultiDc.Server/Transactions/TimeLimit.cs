namespace MultiDc.Server.Transactions;

/// <summary>A time limit that runs from its creation.</summary>
/// <param name="time">The clock.</param>
/// <param name="length">The limit.</param>
/// <param name="hold">If this is shorter, it replaces the limit in <see cref="LeftToWait"/>.</param>
internal sealed class TimeLimit(TimeProvider time, TimeSpan length, TimeSpan? hold = null)
{
    private readonly long begunAt = time.GetTimestamp();
    private readonly TimeSpan held = hold < length ? hold.Value : length;

    public TimeSpan Left => length - time.GetElapsedTime(begunAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>
    /// What is left for waiting. The last quarter is kept for a log entry, so that a refusal need not be an unknown outcome.
    /// </summary>
    public TimeSpan LeftToWait => held - time.GetElapsedTime(begunAt) - (held.Duration() / 4) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>Waits for a task that does not fail. False if it takes longer.</summary>
    /// <remarks>Not <see cref="Task.WaitAsync(TimeSpan)"/>, which needs the thread pool. The simulator has none.</remarks>
    public async Task<bool> WaitAsync(Task task, TimeSpan longest)
    {
        if (!task.IsCompleted && longest > TimeSpan.Zero)
        {
            // Timers count whole milliseconds, and would end a shorter wait at once.
            var ended = new TaskCompletionSource();
            using var timer = time.CreateTimer(
                _ => ended.TrySetResult(), null, TimeSpan.FromMilliseconds(Math.Ceiling(longest.TotalMilliseconds)),
                Timeout.InfiniteTimeSpan);

            // The task may outlive many waits. The cancellation takes this one off it.
            using var over = new CancellationTokenSource();
            _ = task.ContinueWith(_ => ended.TrySetResult(), over.Token, TaskContinuationOptions.None, TaskScheduler.Current);
            await ended.Task;
            over.Cancel();
        }

        return task.IsCompleted;
    }
}
