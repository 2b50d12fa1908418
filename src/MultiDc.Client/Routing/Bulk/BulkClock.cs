namespace MultiDc.Routing.Bulk;

/// <summary>
/// The time of a <see cref="BulkWindow"/>. It is monotonic, but starts at the time of day, so that different processes measure their round
/// trips at about the same moments. A wrong time of day only makes those measurements less exact.
/// </summary>
internal sealed class BulkClock(TimeProvider time)
{
    private readonly TimeSpan start = time.GetUtcNow().TimeOfDay;
    private readonly long startedAt = time.GetTimestamp();

    public TimeSpan Now => start + time.GetElapsedTime(startedAt);
}
