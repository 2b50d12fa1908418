namespace MultiDc.Server.Access;

/// <summary>
/// The time by which tickets are issued and checked: the median of the datacenters' clocks. Every silo must accept the tickets of all
/// others, so one wrong clock must not count. Between two readings, this clock follows the monotonic one.
/// </summary>
internal sealed class LoginClock(TimeProvider time) : TimeProvider
{
    public const string NotSettled = "the silo has not yet compared its clock with those of the other datacenters";

    private static readonly TimeSpan LongestSettling = TimeSpan.FromSeconds(30);

    private readonly long startedAt = time.GetTimestamp();
    private readonly Lock learning = new();

    // What each datacenter's clock would have shown at startedAt. A datacenter that is down keeps its last reading.
    private readonly Dictionary<DatacenterId, DateTimeOffset> starts = [];
    private volatile Agreement? agreement;

    private sealed record Agreement(DateTimeOffset Start, bool IsComplete);

    /// <summary>False just after the silo has started, while it may still rely on a wrong clock.</summary>
    public bool IsSettled => agreement is { IsComplete: true } || Elapsed > LongestSettling;

    private TimeSpan Elapsed => time.GetElapsedTime(startedAt);

    public override DateTimeOffset GetUtcNow() => agreement is { } known ? known.Start + Elapsed : time.GetUtcNow();

    /// <summary>Records what the clocks of a datacenter's silos show now.</summary>
    public void Learn(DatacenterId datacenter, IReadOnlyCollection<DateTimeOffset> clocks, IReadOnlyCollection<DatacenterId> all)
    {
        lock (learning)
        {
            starts[datacenter] = Median(clocks) - Elapsed;
            DateTimeOffset[] known = [.. all.Where(starts.ContainsKey).Select(one => starts[one])];
            if (known.Length > 0)
            {
                agreement = new(Median(known), known.Length == all.Count);
            }
        }
    }

    // Of two clocks, all silos choose the later one, so that tickets end too early rather than too late.
    private static DateTimeOffset Median(IReadOnlyCollection<DateTimeOffset> clocks) => clocks.Order().ElementAt(clocks.Count / 2);
}
