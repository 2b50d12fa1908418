namespace MultiDc.Routing.Shards;

/// <summary>The limits for finding a shard's leader, and for requests in progress.</summary>
public sealed class ShardRouterOptions
{
    /// <summary>
    /// How long the client waits for a replica before it sends a request again. The interval then doubles, and earlier attempts stay open
    /// until the caller's timeout. After a quarter of this time, the client asks another replica who leads, and goes to a new leader at
    /// once. Twice the measured round trip is added to both times. Default: 800 ms.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromMilliseconds(800);

    /// <summary>
    /// The initial retry delay when a shard has no leader. It doubles up to <see cref="MaxBackoff"/>, with jitter. Default: 10 ms.
    /// </summary>
    public TimeSpan MinBackoff { get; set; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The maximum retry delay when a shard has no leader. Default: 100 ms.</summary>
    public TimeSpan MaxBackoff { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long each replica, beginning with the local datacenter's, may take to reach what a session has seen, before the next one is
    /// tried. It must be longer than a heartbeat period, because followers learn of commits by heartbeats. Default: 250 ms.
    /// </summary>
    public TimeSpan SessionReadWait { get; set; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Breaks session reads on purpose, to check that tests notice: reads ignore what the session has seen. Never set this. Default: false.
    /// </summary>
    internal bool UnsafeReadsWithoutSession { get; set; }

    /// <summary>
    /// The maximum number of requests (writes and linearizable reads) that this process may have in progress on one shard. The actual
    /// limit adapts itself below this. It grows while answers arrive within a quarter of the attempt timeout. It shrinks when they do not,
    /// or when replicas report that they are overloaded. Default: 1024.
    /// </summary>
    public int MaxConcurrentRequestsPerShard { get; set; } = 1024;

    /// <summary>The lower bound of the adaptive limit on concurrent requests, however slow the responses are. Default: 16.</summary>
    public int MinConcurrentRequestsPerShard { get; set; } = 16;

    /// <summary>
    /// The maximum number of requests on one shard that wait in this process until earlier ones are answered. Each waits for at most half
    /// of its timeout. Further ones are rejected immediately as <see cref="RejectionReason.Overloaded"/>. If only the writes are at their
    /// limit, more writes may wait: one for each read that could still begin. Default: 512.
    /// </summary>
    public int MaxWaitingRequestsPerShard { get; set; } = 512;

    /// <summary>
    /// The maximum number of writes that this process may have in progress on one shard. Further ones wait, for at most half of their
    /// timeout. Reads do not wait behind them. Default: 256.
    /// </summary>
    public int MaxConcurrentWritesPerShard { get; set; } = 256;

    /// <summary>The problems, in sentences for the operator.</summary>
    public IEnumerable<string> Problems()
    {
        foreach (var problem in WaitTime.Problems(this, "Router:"))
        {
            yield return problem;
        }

        if (MinConcurrentRequestsPerShard < 1 || MaxConcurrentRequestsPerShard < MinConcurrentRequestsPerShard)
        {
            yield return $"Router:MaxConcurrentRequestsPerShard {MaxConcurrentRequestsPerShard} "
                + $"and MinConcurrentRequestsPerShard {MinConcurrentRequestsPerShard} must be at least 1, "
                + "and the first must not be less than the second";
        }

        if (MaxWaitingRequestsPerShard < 0)
        {
            yield return $"Router:MaxWaitingRequestsPerShard {MaxWaitingRequestsPerShard} must not be negative";
        }

        if (MaxConcurrentWritesPerShard < 1)
        {
            yield return $"Router:MaxConcurrentWritesPerShard {MaxConcurrentWritesPerShard} must be at least 1";
        }
    }
}
