namespace MultiDc.Backup;

/// <summary>Slows its callers down to a number of bytes per second.</summary>
/// <param name="bytesPerSecond">Null: no limit.</param>
/// <param name="time">The clock.</param>
internal sealed class RateLimit(long? bytesPerSecond, TimeProvider time)
{
    // Shorter pauses would only cost time.
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    // After a pause, such as that of a slow disk, nobody may catch up on more than this.
    private static readonly TimeSpan LongestCredit = TimeSpan.FromMilliseconds(100);

    private readonly long startedAt = time.GetTimestamp();
    private readonly Lock gate = new();
    private TimeSpan due;

    /// <summary>Waits until these bytes may follow the earlier ones.</summary>
    public ValueTask SpendAsync(int bytes, CancellationToken cancellationToken)
    {
        if (bytesPerSecond is not { } rate)
        {
            return default;
        }

        lock (gate)
        {
            var now = time.GetElapsedTime(startedAt);
            due = (due < now - LongestCredit ? now - LongestCredit : due) + TimeSpan.FromSeconds((double)bytes / rate);
            return due - now < ShortestPause ? default : new(Task.Delay(due - now, time, cancellationToken));
        }
    }
}
