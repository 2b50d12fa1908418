namespace MultiDc.Testing.Cluster;

/// <summary>Waits for a condition as the test cluster does.</summary>
public static class Poll
{
    /// <summary>Looks until what it sees is <paramref name="good"/>. The deadline is only for failing.</summary>
    /// <exception cref="TimeoutException">It never came; the message tells what was seen last.</exception>
    public static Task<T> UntilAsync<T>(string what, Func<Task<T>> look, Func<T, bool> good, Func<T, string> describe, TimeSpan deadline) =>
        TestingHost.Cluster.Poll.UntilAsync(what, look, good, describe, deadline);
}
