using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Leaders;

/// <summary>Decides whether one keyspace's leaders gather, and where. It gets the counts and the time, and does nothing itself.</summary>
internal sealed class LoadTrend
{
    /// <summary>So many samples in a row must agree.</summary>
    public const int Samples = 4;

    /// <summary>A sample lasts until it has so many requests. Among fewer, chance would often decide.</summary>
    public const int MinRequests = 50;

    /// <summary>The least time between two decisions.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMinutes(10);

    private const double GatherShare = 2.0 / 3;

    // Lower, so that a load near the limit does not move leaders to and fro.
    private const double StayShare = 0.55;

    private readonly Dictionary<uint, long> sample = [];
    private DatacenterId? candidate;
    private int agreeing;
    private TimeSpan restsUntil;

    /// <summary>Where the leaders belong. Null: they spread.</summary>
    public DatacenterId? Target { get; private set; }

    /// <summary>True if they may gather in a moment, so that spreading them would be a waste.</summary>
    public bool IsPending { get; private set; }

    /// <param name="counts">The requests since the last call.</param>
    /// <param name="able">The datacenters that can lead.</param>
    /// <param name="now">A time that never goes back.</param>
    public void Observe(IEnumerable<OriginCount> counts, IReadOnlyCollection<DatacenterId> able, TimeSpan now)
    {
        if (Target is { } lost && !able.Contains(lost))
        {
            (Target, agreeing, restsUntil) = (null, 0, now);
        }

        var before = sample.Values.Sum();
        foreach (var count in counts)
        {
            sample[count.Origin] = sample.GetValueOrDefault(count.Origin) + count.Requests;
        }

        var total = sample.Values.Sum();
        var best = total > before ? Judge(able, total) : Target;
        IsPending = best != Target && now >= restsUntil;
        if (total >= MinRequests)
        {
            sample.Clear();
            (candidate, agreeing) = (best, best == candidate ? agreeing + 1 : 1);
            if (IsPending && agreeing >= Samples)
            {
                (Target, restsUntil, IsPending) = (best, now + Rest, false);
            }
        }
    }

    // Earlier clients may be anywhere. So they are no reason to come, and none to leave.
    private DatacenterId? Judge(IReadOnlyCollection<DatacenterId> able, double total)
    {
        return able.Cast<DatacenterId?>().FirstOrDefault(one => RequestsOf(one!.Value) / total >= GatherShare)
            ?? (Target is { } at && (RequestsOf(at) + sample.GetValueOrDefault(RequestOrigin.Unknown)) / total >= StayShare ? at : null);

        long RequestsOf(DatacenterId datacenter) => sample.GetValueOrDefault(RequestOrigin.Of(datacenter));
    }
}
