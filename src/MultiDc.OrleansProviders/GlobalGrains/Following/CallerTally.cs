namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Counts where the calls to one activation come from, and names another cluster that makes nearly all. It has no clock.</summary>
internal sealed class CallerTally
{
    public const int LeastCalls = 20;
    public const double LeastShare = 0.9;

    public static readonly TimeSpan LeastTime = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private readonly Dictionary<string, long> byCluster = [];
    private long allCalls;
    private TimeSpan? since;
    private TimeSpan lastAt;

    /// <summary>Counts a call from anywhere, when it begins to run.</summary>
    public void CountCall() => Interlocked.Increment(ref allCalls);

    /// <summary>Counts a call from another cluster, when it arrives. True if the grain should move there.</summary>
    /// <param name="cluster">The caller's cluster.</param>
    /// <param name="now">The time.</param>
    /// <param name="isCacheMiss">True if the caller has a cache, which may have answered its calls since the last one.</param>
    public bool CountRemoteCall(string cluster, TimeSpan now, bool isCacheMiss = false)
    {
        lock (gate)
        {
            // A burst after a long silence is not yet a steady caller.
            if (since is null || (now - lastAt >= LeastTime && !isCacheMiss))
            {
                Restart(now);
            }

            lastAt = now;
            var calls = byCluster[cluster] = byCluster.GetValueOrDefault(cluster) + 1;
            if (calls < LeastCalls || now - since < LeastTime)
            {
                return false;
            }

            // Calls that wait in the grain's queue have not begun to run.
            var total = Math.Max(Volatile.Read(ref allCalls), byCluster.Values.Sum());
            Restart(now);
            return calls >= LeastShare * total;
        }
    }

    private void Restart(TimeSpan now)
    {
        since = now;
        byCluster.Clear();
        Volatile.Write(ref allCalls, 0);
    }
}
