using MultiDc.Client;

namespace MultiDc.AspNetCore;

/// <summary>Paces a background loop that fails, and keeps it from logging the same problem again and again.</summary>
internal sealed class Retry(TimeProvider time)
{
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    private TimeSpan pause = FirstPause;
    private object? problem;

    /// <summary>True if the last problem was another one.</summary>
    public bool IsNews(Exception exception)
    {
        // The text of a rejection can differ with each attempt.
        var last = problem;
        problem = exception is MultiDcRejectedException rejected ? rejected.Reason : exception.Message;
        return !problem.Equals(last);
    }

    /// <summary>Starts again with short pauses. Returns true if there was a problem.</summary>
    public bool Succeed()
    {
        var hadProblem = problem is not null;
        (pause, problem) = (FirstPause, null);
        return hadProblem;
    }

    /// <summary>Waits, twice as long as the last time. Returns early if it is stopped.</summary>
    public async Task PauseAsync(CancellationToken stopping)
    {
        // The processes of a farm fail at the same moment, and should not return at the same moment.
        var delay = Task.Delay(pause * (0.5 + (Random.Shared.NextDouble() / 2)), time, stopping);
        pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        await delay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
