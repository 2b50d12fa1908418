namespace MultiDc.Backup.Chains;

/// <summary>Decides which chains retention may delete. Pure.</summary>
internal static class RetentionRule
{
    /// <summary>The points that make a chain needless: they are of the same keyspace, later than all of its own, and old enough.</summary>
    public static IEnumerable<ChosenPoint> FindReplacements(ListedChain chain, IEnumerable<ListedChain> all, DateTimeOffset limit) =>
        chain.Segments.Any(segment => segment.StoredAt > limit) ? []
            : from other in all
              where other.Name != chain.Name && other.Name.Origin == chain.Name.Origin
              from point in other.Points.Where(one => Follows(other.Name, one, chain)).Take(1)
              where point.StoredAt <= limit
              orderby point.At descending
              select new ChosenPoint(other, point);

    // The sequence and both clocks must agree, so that a point with a wrong time never replaces a newer chain.
    private static bool Follows(ChainName other, SegmentName point, ListedChain chain)
    {
        if (chain.Points is not [.., var last])
        {
            return point.At > chain.Name.BegunAt;
        }

        // Overlapping writers make branches, and the shorter branch can have the latest point.
        var later = chain.Points.Where(one => one.At >= point.At || one.StoredAt > point.StoredAt).Select(static one => one.Number);
        if (point.At > last.At && later.Intersect(BranchedNumbersOf(chain)).Any())
        {
            return false;
        }

        var isEarlierChain = other.Kind == chain.Name.Kind && other.BegunAt < chain.Name.BegunAt;
        return !isEarlierChain && point.At > last.At && point.StoredAt >= last.StoredAt;
    }

    private static IEnumerable<int> BranchedNumbersOf(ListedChain chain) =>
        chain.Segments.CountBy(static one => one.Number).Where(static same => same.Value > 1).Select(static same => same.Key);
}
