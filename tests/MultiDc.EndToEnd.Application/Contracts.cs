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

/// <summary>A process that uses streams. Counts are since its start, and latencies since its previous report.</summary>
internal sealed record StreamReport(
    long Published, long Retries, long Arrived, long Repeated, string? Violation, long ActiveStreams, int Activations,
    long LiveHeapBytes, double P50Milliseconds, double P99Milliseconds);

/// <summary>What a grain in a chain has stored: its count of events, its last token, and the first event that was out of order.</summary>
internal sealed record LinkReport(int Count, long Token, string? Violation);
