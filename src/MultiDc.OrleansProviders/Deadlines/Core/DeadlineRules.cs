namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>How an attempt to run a deadline has ended.</summary>
internal enum AttemptResult
{
    /// <summary>It has run, or is no longer current.</summary>
    Settled,

    /// <summary>The grain's clock is behind, or the grain is busy with this deadline or being restored.</summary>
    NotReady,

    Failed,
}

/// <summary>The limits and the timing of deadlines. Times are Unix milliseconds. Pure.</summary>
internal static class DeadlineRules
{
    public const int MaxNameBytes = 200;

    /// <summary>Each takes up to three of the 128 steps of a batch.</summary>
    public const int MaxChangesPerWrite = 32;

    /// <summary>Silos keep timers for the deadlines that are due within this time, before or after now. It spans two scans.</summary>
    public const long Horizon = 60_000;

    public static readonly TimeSpan ScanPeriod = TimeSpan.FromSeconds(30);
    public static readonly TimeSpan MaxDelay = TimeSpan.FromDays(365_000);

    private const long PauseIfNotReady = 100;
    private const long PauseAfterFailure = 1_000;

    /// <summary>
    /// When to try again. The pause grows with the delay, so nobody has to count attempts. Null if the deadline is settled, or so late that
    /// the scan of the backlog retries it.
    /// </summary>
    public static long? FindRetryTime(AttemptResult result, long dueAt, long now)
    {
        var delay = now - dueAt;
        if (result == AttemptResult.Settled || delay > Horizon)
        {
            return null;
        }

        return now + Math.Max(delay / 2, result == AttemptResult.Failed ? PauseAfterFailure : PauseIfNotReady);
    }
}
