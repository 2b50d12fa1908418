namespace MultiDc.Client.Following;

/// <summary>Paces a background loop that fails, and keeps it from logging the same problem again and again.</summary>
internal sealed class Retry(TimeProvider time, TimeSpan firstPause, TimeSpan longestPause)
{
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private readonly Backoff initial = new(firstPause, longestPause);
    private Backoff backoff = new(firstPause, longestPause);
    private object? problem;

    public Retry(TimeProvider time)
        : this(time, TimeSpan.FromMilliseconds(250), LongestPause)
    {
    }

    /// <summary>True if the last problem was another one. Rejections are compared by reason, because their text can vary.</summary>
    public bool IsNews(Exception exception) =>
        exception is MultiDcRejectedException rejected ? IsNews(rejected.Reason) : Remember(exception.Message);

    /// <summary>True if the last problem had another reason.</summary>
    public bool IsNews(RejectionReason reason) => Remember(reason);

    /// <summary>Starts again with short pauses. Returns true if there was a problem.</summary>
    public bool Succeed()
    {
        var hadProblem = problem is not null;
        backoff = initial;
        problem = null;
        return hadProblem;
    }

    /// <summary>Waits, twice as long as the last time. Returns early if it is stopped.</summary>
    public async Task PauseAsync(CancellationToken stopping)
    {
        // The processes of a farm fail at the same moment, and should not return at the same moment.
        var pause = backoff.Next() * (0.5 + (Random.Shared.NextDouble() / 2));
        await Task.Delay(pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private bool Remember(object current)
    {
        var isNews = !current.Equals(problem);
        problem = current;
        return isNews;
    }
}
