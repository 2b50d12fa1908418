namespace MultiDc.Client.Hosting;

/// <summary>For adapters that must serve the synchronous members of an interface. Applications await their calls instead.</summary>
internal static class MultiDcBlocking
{
    // Most calls end within this time, and leave the pool alone.
    private const int QuickMs = 20;

    // Time is counted in looks at the pool, so a pause of the whole process is not taken for starvation.
    private const int LookMs = 250;
    private const int LooksToBlame = 4;
    private const int LooksToGiveUp = 40;

    /// <summary>
    /// Blocks until a call to MultiDc has ended, and throws its exception. If this thread belongs to the pool, the pool's minimum is raised
    /// meanwhile. If the call fails while the pool is starved, the exception says so.
    /// </summary>
    /// <param name="call">The call. It must not need this thread to continue.</param>
    /// <exception cref="MultiDcOutcomeUnknownException">Also if new work has waited 10 s in the pool. The call then goes on.</exception>
    public static void Wait(Task call)
    {
        ArgumentNullException.ThrowIfNull(call);
        var wasStarved = !Ends(call, PoolCompensation.IsActive ? 0 : QuickMs) && WaitLonger(call);
        try
        {
            call.GetAwaiter().GetResult();
        }
        catch (MultiDcRejectedException exception) when (wasStarved && exception.IsTransient)
        {
            throw new MultiDcRejectedException(exception.Reason, Blame(exception.Message)) { RetryAfter = exception.RetryAfter };
        }
        catch (MultiDcOutcomeUnknownException exception) when (wasStarved)
        {
            throw new MultiDcOutcomeUnknownException(Blame(exception.Message));
        }
        catch (TimeoutException exception) when (wasStarved)
        {
            throw new TimeoutException(Blame(exception.Message), exception);
        }
    }

    // Returns whether the pool was starved.
    private static bool WaitLonger(Task call)
    {
        var threads = Thread.CurrentThread.IsThreadPoolThread ? 1 : 0;
        PoolCompensation.Add(threads);
        try
        {
            var (probe, lateInARow, latelyLate) = (Probe(), 0, 0UL);
            while (!Ends(call, LookMs))
            {
                (probe, lateInARow) = probe.IsCompleted ? (Probe(), 0) : (probe, lateInARow + 1);

                // A bit for each of the last looks: a wait for a lock can take hours.
                latelyLate = (latelyLate << 1) | (lateInARow > 0 ? 1UL : 0);
                if (lateInARow == LooksToGiveUp)
                {
                    // The call's own time limit needs the pool too.
                    throw new MultiDcOutcomeUnknownException(Blame("The call has not ended, and may still take effect."));
                }
            }

            return ulong.PopCount(latelyLate) >= LooksToBlame;
        }
        finally
        {
            PoolCompensation.Add(-threads);
        }
    }

    private static bool Ends(Task call, int withinMs) => Task.WaitAny([call], withinMs) == 0;

    // It waits in the pool's common queue, as answers do.
    private static Task Probe() =>
        Task.Factory.StartNew(static () => { }, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default);

    private static string Blame(string effect) =>
        $"The thread pool of this process is starved, and MultiDc's answers wait there ({ThreadPool.ThreadCount} threads, "
        + $"{ThreadPool.PendingWorkItemCount} waiting work items). Await calls, and run long work on threads of its own. {effect}";
}
