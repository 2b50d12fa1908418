namespace MultiDc.Host.Playground;

/// <summary>What became of the writes of the load.</summary>
/// <param name="Acknowledged">The system has confirmed them.</param>
/// <param name="Verified">Of those, a later read has found these.</param>
/// <param name="Lost">Of those, a later read has missed these.</param>
/// <param name="Unconfirmed">The system has not confirmed them. They may have happened.</param>
internal sealed record LoadCounts(long Acknowledged = 0, long Verified = 0, long Lost = 0, long Unconfirmed = 0)
{
    public static LoadCounts operator +(LoadCounts left, LoadCounts right) => new(
        left.Acknowledged + right.Acknowledged, left.Verified + right.Verified, left.Lost + right.Lost,
        left.Unconfirmed + right.Unconfirmed);
}

/// <summary>
/// Judges one counter, which each write raises by one with a compare-and-set. No write can lower it, even one that applies late. So every
/// read proves all earlier writes again, and a value below the last acknowledged one means loss. Pure.
/// </summary>
internal sealed class CounterLedger
{
    private volatile LoadCounts counts = new();
    private long promised;

    /// <summary>Other threads may read this.</summary>
    public LoadCounts Counts => counts;

    /// <summary>True if an acknowledged write has not been read yet.</summary>
    public bool IsUnread => counts.Acknowledged > counts.Verified + counts.Lost;

    /// <summary>Notes a write of this value.</summary>
    public void Wrote(long value, bool isAcknowledged)
    {
        promised = isAcknowledged ? value : promised;
        counts += isAcknowledged ? new LoadCounts(Acknowledged: 1) : new LoadCounts(Unconfirmed: 1);
    }

    /// <summary>Notes what a linearizable read has found. It must have begun after the last write.</summary>
    public void Read(long value)
    {
        // Some of the missing steps may have been unconfirmed ones.
        var lost = Math.Min(counts.Acknowledged, counts.Lost + Math.Max(0, promised - value));
        promised = Math.Min(promised, value);
        counts = counts with { Lost = lost, Verified = counts.Acknowledged - lost };
    }
}
