namespace MultiDc.Consul.Tests.Conformance;

/// <summary>A server that the table runs against. It hides how time passes.</summary>
internal abstract class Target
{
    public abstract Api Api { get; }

    public abstract bool IsMultiDc { get; }

    /// <summary>Sends a blocking query, and gives it the time to arrive.</summary>
    public abstract Task<Task<Answer>> BlockAsync(string target);

    public abstract Task PassAsync(TimeSpan span);

    /// <summary>Begins something, and waits for its end. Only a fake clock can show that the end is not late.</summary>
    /// <returns>False if it ended before <paramref name="least"/>.</returns>
    public abstract Task<bool> LastsAsync(TimeSpan least, TimeSpan most, Func<Task> begin, Func<Task<bool>> hasEnded);

    /// <summary>Runs rows that take time: side by side if the time is real.</summary>
    public abstract Task RunSlowAsync(params Func<Task>[] rows);
}
