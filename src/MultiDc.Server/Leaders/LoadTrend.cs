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

    /// <summary>A keyspace is idle after this many rounds in a row without requests.</summary>
    public const int IdleRounds = 4;

    /// <summary>The least time between two decisions.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMinutes(10);

    private const double GatherShare = 2.0 / 3;

    // Lower, so that a load near the limit does not move leaders to and fro. But not much lower: with equally many callers
    // everywhere, those beside the leaders can send 59% of the requests, only because they wait less.
    private const double StayShare = 0.6;

    private readonly Dictionary<uint, long> sample = [];
    private DatacenterId? candidate;
    private int agreeing;
    private int emptyRounds;
    private bool wasChosenForLoad;
    private TimeSpan restsUntil;

    /// <summary>Where the leaders belong. Null: that is not known, so they spread.</summary>
    public DatacenterId? Target { get; private set; }

    /// <summary>True if they may gather in a moment, so that spreading them would be a waste.</summary>
    public bool IsPending { get; private set; }

    /// <summary>Where the leaders belong, or soon will if the next samples agree.</summary>
    public DatacenterId? Destination => IsPending ? candidate : Target;

    /// <param name="counts">The requests since the last call.</param>
    /// <param name="middle">The datacenters that can lead, and how well they are placed.</param>
    /// <param name="now">A time that never goes back.</param>
    public void Observe(IEnumerable<OriginCount> counts, Middle middle, TimeSpan now)
    {
        if (Target is { } lost && !middle.Able.Contains(lost))
        {
            (Target, agreeing, restsUntil) = (null, 0, now);
        }

        var before = sample.Values.Sum();
        foreach (var count in counts)
        {
            sample[count.Origin] = sample.GetValueOrDefault(count.Origin) + count.Requests;
        }

        var total = sample.Values.Sum();
        if (total == before)
        {
            // A short pause must not spread leaders that are about to be confirmed where they are.
            emptyRounds++;
            IsPending &= emptyRounds < IdleRounds;
            return;
        }

        emptyRounds = 0;
        var busiest = middle.Able.Cast<DatacenterId?>().FirstOrDefault(one => (double)RequestsOf(one!.Value) / total >= GatherShare);
        var best = busiest ?? JudgeMixedLoad(middle, total);
        IsPending = best != Target && now >= restsUntil;
        if (total >= MinRequests)
        {
            sample.Clear();
            (candidate, agreeing) = (best, best == candidate ? agreeing + 1 : 1);
            if (IsPending && agreeing >= Samples)
            {
                (Target, restsUntil, IsPending) = (best, now + Rest, false);
                wasChosenForLoad = busiest is not null;
            }
        }
    }

    // Requests of unknown origin may come from anywhere. So they are no reason to come, and none to leave.
    private DatacenterId? JudgeMixedLoad(Middle middle, double total)
    {
        var unknown = sample.GetValueOrDefault(RequestOrigin.Unknown);
        if ((total - unknown) / total < GatherShare)
        {
            return Target;
        }

        if (wasChosenForLoad && Target is { } at && (RequestsOf(at) + unknown) / total >= StayShare)
        {
            return at;
        }

        // The candidate is favored too, or jitter between two equally good places would keep the samples from agreeing.
        return middle.Find(sample, Target ?? middle.GatheredAt, candidate) ?? Target;
    }

    private long RequestsOf(DatacenterId datacenter) => sample.GetValueOrDefault(RequestOrigin.Of(datacenter));
}
