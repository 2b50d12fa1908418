using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Bounds how many shards of a silo count their rows at once. No count waits behind one of a slower kind. A replica waits at most once
/// in each lane for its size.
/// </summary>
internal sealed class CountLanes
{
    /// <summary>For sizes that nobody waits for.</summary>
    public SemaphoreSlim Paced { get; } = new(1);

    /// <summary>For sizes that are needed now, and may take long.</summary>
    public SemaphoreSlim Large { get; } = new(1);

    /// <summary>For the sizes of shards with a small quota, whose writes wait meanwhile.</summary>
    public SemaphoreSlim Small { get; } = new(1);

    /// <summary>For clients that count keys.</summary>
    public SemaphoreSlim Clients { get; } = new(Math.Clamp(Environment.ProcessorCount / 2, 2, 8));

    /// <summary>Waits for a place in a lane. False if none was free in time.</summary>
    public static async Task<bool> EnterAsync(SemaphoreSlim lane, TimeSpan timeout, ReplicaMetrics metrics, CancellationToken stopping)
    {
        metrics.CountsWaiting.Add(1);
        try
        {
            return await lane.WaitAsync(timeout, stopping);
        }
        finally
        {
            metrics.CountsWaiting.Add(-1);
        }
    }
}
