namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Lets one loop sleep until it is signaled or a time has passed, without a new timer or an exception for each wait.</summary>
internal sealed class Signal : IDisposable
{
    private static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(1);

    private readonly ITimer timer;
    private volatile TaskCompletionSource? waiter;

    public Signal(TimeProvider time) =>
        timer = time.CreateTimer(static self => ((Signal)self!).Set(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    /// <summary>Does nothing unless the loop sleeps.</summary>
    public void Set() => waiter?.TrySetResult();

    public Task WaitAsync(TimeSpan longest)
    {
        var next = waiter = new(TaskCreationOptions.RunContinuationsAsynchronously);
        timer.Change(longest > TimeSpan.Zero ? longest + Resolution : Resolution, Timeout.InfiniteTimeSpan);
        return next.Task;
    }

    public void Dispose() => timer.Dispose();
}
