using System.Diagnostics;

namespace MultiDc.TestingHost.Cluster;

/// <summary>Waits for a condition of the cluster by looking again and again, and tells what it saw last when it never came.</summary>
internal static class Poll
{
    private const double ShortestPauseMs = 50;
    private const double LongestPauseMs = 250;

    /// <summary>Looks until what it sees is <paramref name="good"/>.</summary>
    /// <param name="what">What is waited for, in words.</param>
    /// <param name="look">One look. An exception counts as not good and is told at the end.</param>
    /// <param name="good">Whether the wait is over.</param>
    /// <param name="describe">What was seen, in words.</param>
    /// <param name="deadline">Only for failing; a wait ends as soon as it can.</param>
    /// <exception cref="TimeoutException">It never came; the message tells what was seen last.</exception>
    public static async Task<T> UntilAsync<T>(
        string what, Func<Task<T>> look, Func<T, bool> good, Func<T, string> describe, TimeSpan deadline)
    {
        var startedAt = Stopwatch.GetTimestamp();
        string last;
        do
        {
            try
            {
                var seen = await look();
                if (good(seen))
                {
                    return seen;
                }

                last = describe(seen);
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException or InvalidOperationException)
            {
                last = exception.Message;
            }

            // A look may ask every replica. On a busy machine, that slows down what is waited for.
            var waitedMs = Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(waitedMs / 8, ShortestPauseMs, LongestPauseMs)));
        }
        while (Stopwatch.GetElapsedTime(startedAt) < deadline);

        throw new TimeoutException($"not seen within {deadline.TotalSeconds:0} s: {what}. Last seen: {last}");
    }
}
