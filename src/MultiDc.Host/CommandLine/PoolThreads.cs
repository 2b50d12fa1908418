namespace MultiDc.CommandLine;

/// <summary>
/// How many threads the pool of this process works with. The pool wakes one more for each thing its threads leave it to do, up to as many as there are processors;
/// but pumps, sockets and disks have threads of their own here, and most of those it wakes find nothing: with two processors that was a seventh of the puts.
/// It still adds a thread when all are held up, within half a second, and keeps it: so this is called when the process has started, which holds them up.
/// </summary>
internal static class PoolThreads
{
    /// <summary>Leaves one processor to the other threads.</summary>
    public static void LeaveRoom()
    {
        var workers = Math.Max(1, Environment.ProcessorCount - 1);
        ThreadPool.GetMaxThreads(out var maxWorkers, out var maxCompletions);
        ThreadPool.GetMinThreads(out _, out var minCompletions);

        // A lower minimum alone is for threads that are yet to come; the maximum is what the pool heeds at once.
        ThreadPool.SetMinThreads(workers, minCompletions);
        ThreadPool.SetMaxThreads(workers, maxCompletions);
        ThreadPool.SetMaxThreads(maxWorkers, maxCompletions);
    }
}
