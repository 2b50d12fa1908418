namespace MultiDc.Backup.Chains;

/// <summary>Orders restore points even if the writer's clock was wrong for a while. Pure.</summary>
internal static class PointOrder
{
    /// <summary>Clocks that differ by less than this are not reported as wrong.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    // A few, because a clock that was ahead can give several chains the latest times.
    private const int RivalsByEachClock = 3;

    /// <summary>The point that is probably the newest, judged by names alone. Clocks decide only between different sequences.</summary>
    public static ChosenPoint? FindNewest(IEnumerable<ListedChain> chains) => LastOfEachSequence(chains)
        .OrderBy(static one => Math.Min(one.Segment.At.UtcTicks, one.Segment.StoredAt.UtcTicks))
        .ThenBy(static one => one.Segment.At)
        .LastOrDefault();

    /// <summary>Points that the sequence or either clock puts after the newest one. <see cref="IsNewer"/> decides among them.</summary>
    public static IEnumerable<ChosenPoint> FindRivals(IReadOnlyList<ListedChain> chains, ChosenPoint newest, DateTimeOffset now) =>
        LastOfEachSequence(chains)
            .Concat(LatestBy(chains, static point => point.At))
            .Concat(LatestBy(chains, static point => point.StoredAt))
            .Distinct()
            .Where(other => other != newest && (other.Chain.Name.BegunAt > newest.Chain.Name.BegunAt || MayFollow(other, newest, now)));

    /// <summary>
    /// False if both clocks agree that a point is earlier than another. That settles it, because revisions and the ring's version go back
    /// when all disks are rolled back.
    /// </summary>
    public static bool MayFollow(ChosenPoint point, ChosenPoint other, DateTimeOffset now) =>
        point.Segment.At >= other.Segment.At || point.Segment.StoredAt >= other.Segment.StoredAt || other.Segment.At - now > Tolerance;

    /// <summary>True if a point seems new only because a clock was ahead: the other point was made after this one was stored.</summary>
    public static bool IsOvertaken(ChosenPoint point, ChosenPoint other, DateTimeOffset now)
    {
        var isFromFuture = point.Chain.Name.BegunAt - now > Tolerance || point.Segment.At - now > Tolerance;
        return isFromFuture && other.Segment.At - now <= Tolerance
            && other.Segment.At - point.Segment.StoredAt > Tolerance && other.Segment.StoredAt > point.Segment.StoredAt;
    }

    /// <summary>True if the revisions or the ring show that a point follows another point of the same system and keyspace name.</summary>
    public static bool IsNewer(ChainPoint point, ChainPoint other)
    {
        var own = point.Cut.Revisions;
        var others = other.Cut.Revisions;
        if (own.Keyspace == others.Keyspace && !own.Equals(others))
        {
            return ExactCut.Reaches(own, others);
        }

        return point.Ring > other.Ring;
    }

    /// <summary>The points whose times agree with their sequence, earliest first. Only these can be selected by time.</summary>
    public static SegmentName[] WithReliableTimes(ListedChain chain, DateTimeOffset now)
    {
        // Where two writers have made branches, the numbers do not say which segment follows which.
        var branched = chain.Segments.CountBy(static one => one.Number).Where(static same => same.Value > 1)
            .Select(static same => same.Key).ToHashSet();
        var reliable = new List<SegmentName>();
        foreach (var point in chain.Points.Where(one => !branched.Contains(one.Number)))
        {
            var earlier = reliable.FindLastIndex(one => one.At <= point.At) + 1;
            if (earlier == reliable.Count || WereAhead(reliable, earlier, point, now))
            {
                reliable.RemoveRange(earlier, reliable.Count - earlier);
                reliable.Add(point);
            }
        }

        return [.. reliable.Concat(chain.Points.Where(one => branched.Contains(one.Number))).OrderBy(static one => one.At)];
    }

    private static IEnumerable<ChosenPoint> LastOfEachSequence(IEnumerable<ListedChain> chains) => chains
        .Where(static chain => chain.Points.Length > 0)
        .GroupBy(static chain => (chain.Name.Origin, chain.Name.Kind), static (_, same) => same.MaxBy(static one => one.Name.BegunAt)!)
        .Select(static chain => new ChosenPoint(chain, chain.Points[^1]));

    private static IEnumerable<ChosenPoint> LatestBy(IEnumerable<ListedChain> chains, Func<SegmentName, DateTimeOffset> clock) => chains
        .Where(static chain => chain.Points.Length > 0)
        .Select(chain => new ChosenPoint(chain, Enumerable.Reverse(chain.Points).MaxBy(clock)!))
        .OrderByDescending(one => clock(one.Segment))
        .Take(RivalsByEachClock)
        .SelectMany(static one => new[] { one, new(one.Chain, one.Chain.Points[^1]) });

    // The clock has stepped back. Either it was ahead for the points from 'first' on, or it is behind for the next one.
    private static bool WereAhead(List<SegmentName> points, int first, SegmentName next, DateTimeOffset now)
    {
        var last = points[^1];
        if (last.At - last.StoredAt > Tolerance || last.At - now > Tolerance)
        {
            return true;
        }

        if (last.StoredAt - last.At < Tolerance && next.StoredAt - next.At > Tolerance)
        {
            return false;
        }

        // No other clock settles it, as in a copied bucket. A clock that was ahead has jumped forward by as much before.
        return first > 0 && points[first].At - points[first - 1].At >= last.At - next.At;
    }
}
