namespace MultiDc.Backup.Chains;

/// <summary>Orders restore points even if the writer's clock was wrong for a while. Pure.</summary>
internal static class PointOrder
{
    /// <summary>Clocks that differ by less than this are not reported as wrong.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    /// <summary>The last point in sequence. Clocks decide only between chains that do not share a sequence.</summary>
    public static ChosenPoint? FindNewest(IEnumerable<ListedChain> chains) => chains
        .Where(static chain => chain.Points.Length > 0)
        .GroupBy(static chain => (chain.Name.Origin, chain.Name.Kind), static (_, same) => same.MaxBy(static one => one.Name.BegunAt)!)
        .Select(static chain => new ChosenPoint(chain, chain.Points[^1]))
        .OrderBy(static one => Math.Min(one.Segment.At.UtcTicks, one.Segment.StoredAt.UtcTicks))
        .ThenBy(static one => one.Segment.At)
        .LastOrDefault();

    /// <summary>True if a point has all the revisions of another point, and more.</summary>
    public static bool IsFurther(WatchToken point, WatchToken other) =>
        point.Keyspace == other.Keyspace && ExactCut.Reaches(point, other) && !ExactCut.Reaches(other, point);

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
