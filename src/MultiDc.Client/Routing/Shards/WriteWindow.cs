namespace MultiDc.Routing.Shards;

/// <summary>
/// Limits a shard's writes in progress to what its disks and links complete within a target time. A longer queue would add no throughput,
/// and its writes would be committed after their callers have given up. There is no limit while writes are prompt. Pure. Leaders use it
/// for their proposals, and clients for the writes on their way to the leader. It counts bytes, because the duration of a small write says
/// little about the number of large writes that would fit.
/// </summary>
/// <param name="findTarget">Returns the target time. If null, it is <see cref="LongestTarget"/>.</param>
internal sealed class WriteWindow(Func<TimeSpan>? findTarget = null)
{
    /// <summary>Less than half of the default timeout, because a write can spend the other half in the client's queue.</summary>
    public static readonly TimeSpan LongestTarget = TimeSpan.FromSeconds(3);

    /// <summary>So little data is not the cause of a delay, and limiting it would only make a slow disk's flushes smaller.</summary>
    public const double AlwaysAllowedBytes = 32 * 1024;

    private const int OverheadBytes = 256;
    private const double Smoothing = 0.25;
    private static readonly TimeSpan Prompt = LongestTarget / 10;

    private double limit = double.PositiveInfinity;

    /// <summary>The smoothed duration of recent writes.</summary>
    public TimeSpan Typical { get; private set; }

    /// <summary>What a write with this payload adds to the bytes in progress.</summary>
    public static long SizeOf(long payloadBytes) => payloadBytes + OverheadBytes;

    public bool HasRoom(long bytesInProgress) => bytesInProgress < limit;

    /// <summary>Reports a completed write.</summary>
    /// <param name="took">Its duration.</param>
    /// <param name="bytesInProgress">The bytes that were in progress when it began, including its own.</param>
    public void Note(TimeSpan took, long bytesInProgress)
    {
        Typical += Smoothing * (took - Typical);
        if (Typical <= Prompt && took <= Prompt)
        {
            limit = double.PositiveInfinity;
            return;
        }

        // By Little's law, this many bytes in progress would take the target time.
        var target = findTarget?.Invoke() ?? LongestTarget;
        var fitting = Math.Max(bytesInProgress * (target / took), AlwaysAllowedBytes);
        if (double.IsPositiveInfinity(limit) || took > target / 2)
        {
            // The first limit comes early, before a long queue has formed. A write that has mostly waited in the queue shows the capacity
            // better than an earlier, quicker one.
            limit = fitting;
        }
        else
        {
            limit = Math.Max(limit, fitting);
        }
    }
}
