namespace MultiDc.Simulation.Backups;

/// <summary>
/// Makes code that uses the thread pool repeatable. The backup writer waits for semaphores, channels and cancellations, whose continuations
/// always go to the pool. With a single pool thread they run in one order. This affects the whole process, so tests start a new one.
/// </summary>
internal static class OneThreadPool
{
    public static void Run(Func<Task> work)
    {
        ThreadPool.GetMinThreads(out _, out var minPorts);
        ThreadPool.GetMaxThreads(out _, out var maxPorts);
        Invariant.Require(!Thread.CurrentThread.IsThreadPoolThread, "the pool's only thread must be free for the run");
        Invariant.Require(ThreadPool.SetMinThreads(1, minPorts) && ThreadPool.SetMaxThreads(1, maxPorts), "the pool can be limited");

        // The limit stays. A second thread that woke between two runs could take work from the next one.
        Task.Run(work).GetAwaiter().GetResult();
    }

    /// <summary>Returns when all other work waits for virtual time.</summary>
    public static async ValueTask SettleAsync()
    {
        while (ThreadPool.PendingWorkItemCount > 0)
        {
            await Task.Yield();
        }
    }
}
