namespace MultiDc.Routing.Shards;

/// <summary>
/// Limits a shard's writes in progress to what its disks and links complete within <see cref="Target"/>. A longer queue would add no
/// throughput, and its writes would be committed after their callers have given up. There is no limit until a write takes longer than
/// that. Pure. Leaders use it for their proposals, and clients for the writes on their way to the leader.
/// </summary>
internal sealed class WriteWindow
{
    /// <summary>Less than half of the default timeout, because a write can spend the other half in the client's queue.</summary>
    public static readonly TimeSpan Target = TimeSpan.FromSeconds(3);

    // So little data is not the cause of a delay, and limiting it would only make a slow disk's flushes smaller.
    private const double AlwaysAllowedBytes = 8 * 1024;
    private const int OverheadBytes = 256;
    private const double Smoothing = 0.25;
    private static readonly TimeSpan Prompt = Target / 10;

    private double limit = double.PositiveInfinity;

    /// <summary>The smoothed duration of recent writes.</summary>
    public TimeSpan Typical { get; private set; }

    public bool HasRoom(int inProgress) => inProgress < limit;

    /// <summary>Reports a completed write.</summary>
    /// <param name="took">Its duration.</param>
    /// <param name="inProgress">The number of writes that were in progress when it began, including itself.</param>
    /// <param name="bytes">Its size.</param>
    public void Note(TimeSpan took, int inProgress, long bytes)
    {
        Typical += Smoothing * (took - Typical);
        if (Typical <= Prompt)
        {
            limit = double.PositiveInfinity;
            return;
        }

        // By Little's law, this many writes in progress would take the target time.
        var fitting = Math.Max(Math.Max(1, inProgress) * (Target / took), AlwaysAllowedBytes / (bytes + OverheadBytes));
        limit = took > Target ? fitting : Math.Max(limit, fitting);
    }
}
