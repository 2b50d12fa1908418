namespace MultiDc.EndToEnd.Application;

/// <summary>A lock that a process has acquired, and may have lost since.</summary>
internal sealed record AcquiredLock(string Name, ulong Token, DateTimeOffset? LostAt)
{
    /// <summary>A holder keeps its lock if its shard is unavailable for up to 50 seconds, as it can be on a very busy machine.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(90);
}

/// <summary>The holder of a lock with this fencing token has raised the counter to this value.</summary>
internal sealed record Turn(ulong Token, int Count)
{
    public const string LockName = "{turns}";
    public const string CounterKey = "{turns}/count";
}
