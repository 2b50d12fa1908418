namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// Waits with a limit, always on the caller's task scheduler. <see cref="Task.WaitAsync(TimeSpan, TimeProvider)"/> may pass a thread of the
/// pool in between, and the simulator could not repeat such a run.
/// </summary>
internal static class OnTurnWaits
{
    /// <exception cref="TimeoutException">The task took longer.</exception>
    public static async Task<T> WithinAsync<T>(this Task<T> task, TimeSpan limit, TimeProvider time)
    {
        var ended = new TaskCompletionSource();
        using var timer = time.CreateTimer(
            static state => ((TaskCompletionSource)state!).TrySetResult(), ended, limit, Timeout.InfiniteTimeSpan);
        _ = FollowAsync();
        await ended.Task;
        return task.IsCompleted ? await task : throw new TimeoutException($"no answer within {limit.TotalSeconds} s");

        async Task FollowAsync()
        {
            await ((Task)task).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            ended.TrySetResult();
        }
    }
}
