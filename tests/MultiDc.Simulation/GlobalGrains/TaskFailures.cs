namespace MultiDc.Simulation.GlobalGrains;

internal static class TaskFailures
{
    /// <summary>Waits for a task, and returns its exception. Throwing it again would take a large part of a run's time.</summary>
    public static async ValueTask<Exception?> FailureAsync(this Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCanceled ? new OperationCanceledException() : task.Exception?.InnerException;
    }
}
