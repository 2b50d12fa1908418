namespace MultiDc.Backup.Shared;

/// <summary>
/// How many batches may be under way. It grows while answers are prompt, and halves when they are late or refusals, as in TCP. Pure.
/// </summary>
/// <param name="max">The limit near the leaders.</param>
/// <param name="mayStretch">True if the limit grows with the distance, so that the rate stays the same.</param>
internal sealed class BulkWindow(int max, bool mayStretch = false)
{
    private const int First = 4;
    private const int MaxStretch = 4;

    private static readonly TimeSpan Near = TimeSpan.FromMilliseconds(75);

    // Well below the time after which the router sends a batch again, which would double the work of a slow shard.
    private static readonly TimeSpan Queueing = TimeSpan.FromMilliseconds(250);

    private double size = Math.Min(First, max);
    private long halvedAfter;

    public int Size => (int)size;

    /// <summary>Distance is no overload, so an answer is compared with the quickest one of its shard.</summary>
    public static bool IsLate(TimeSpan took, TimeSpan quickest) => took > (2 * quickest) + Queueing;

    /// <summary>Called after a prompt answer, with the quickest one of its shard.</summary>
    public void Grow(TimeSpan quickest = default)
    {
        var limit = max * (mayStretch ? Math.Clamp(quickest / Near, 1, MaxStretch) : 1);
        size = Math.Max(size, Math.Min(limit, size + (halvedAfter == 0 ? 1 : 1 / Math.Min(size, 8))));
    }

    /// <summary>Halves it, once for all batches that were under way together.</summary>
    /// <param name="batch">The number of the batch that was late or refused, from 1.</param>
    /// <param name="lastStarted">The number of the newest batch under way.</param>
    public void Shrink(long batch, long lastStarted)
    {
        if (batch > halvedAfter)
        {
            (size, halvedAfter) = (Math.Max(1, size / 2), lastStarted);
        }
    }
}
