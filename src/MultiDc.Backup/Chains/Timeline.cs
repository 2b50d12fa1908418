namespace MultiDc.Backup.Chains;

/// <summary>A time in which a keyspace has points without a gap. A chain that is not continuous has only one.</summary>
internal sealed record PointSpan(DateTimeOffset First, DateTimeOffset Last, int Points, bool IsContinuous);

internal sealed record ChosenPoint(ListedChain Chain, SegmentName Segment);

/// <summary>The points that one system has for one name of a keyspace. Pure.</summary>
internal sealed class Timeline(IReadOnlyList<ListedChain> chains, DateTimeOffset now)
{
    /// <summary>A running chain has its points closer together, even if nothing changes.</summary>
    public static readonly TimeSpan MaxDistance = 1.5 * ChainWriter.IdlePointEvery;

    /// <summary>The earliest first.</summary>
    public IReadOnlyList<PointSpan> Spans => field ??= Join(chains.SelectMany(SpansOf).OrderBy(static span => span.First));

    /// <summary>The latest time in a point's name, if it lies in the future.</summary>
    public DateTimeOffset? FutureTime => chains.SelectMany(static chain => chain.Points)
        .Where(point => point.At - now > PointOrder.Tolerance).Max(static point => (DateTimeOffset?)point.At);

    /// <summary>The last point that has ended by then. Null if there is none.</summary>
    public ChosenPoint? FindLast(DateTimeOffset at) => LastOfEachChain(at).MaxBy(static one => one.Segment.At);

    /// <summary>If that point is from a clock that was ahead: the points that the service stored between it and that time.</summary>
    public IEnumerable<ChosenPoint> FindRivals(DateTimeOffset at)
    {
        if (FindLast(at)?.Segment is not { } last || last.At - last.StoredAt <= PointOrder.Tolerance)
        {
            return [];
        }

        return LastOfEachChain(at).Where(one => one.Segment.StoredAt > last.StoredAt && one.Segment.StoredAt - at < PointOrder.Tolerance);
    }

    /// <summary>The point with exactly this time, as a command has printed it, even if the clock was wrong.</summary>
    public ChosenPoint? FindExactly(DateTimeOffset at) => chains
        .SelectMany(chain => chain.Points.Where(point => point.At == at), static (chain, point) => new ChosenPoint(chain, point))
        .LastOrDefault();

    /// <summary>Names the neighbours of a time after which a continuous backup had stopped. Null if it is in no gap.</summary>
    public string? DescribeGap(DateTimeOffset at)
    {
        var (before, next) = (Spans.LastOrDefault(span => span.First <= at), Spans.FirstOrDefault(span => span.First > at));

        // A chain that runs makes a point when the next one begins. Without such a point, it has ended.
        // A start time in the future says nothing about that.
        var mayRun = next is null && !chains.Any(chain => chain is { Name.Kind: ChainKind.Continuous, Points: [] }
            && chain.Name.BegunAt > before?.Last && chain.Name.BegunAt - now < PointOrder.Tolerance);

        // People type whole seconds.
        return before is not { IsContinuous: true } || at - before.Last < (mayRun ? MaxDistance : TimeSpan.FromSeconds(1)) ? null
            : $"its previous restore point is from {BackupManifest.Precisely(before.Last)}, and "
                + (next is null ? "none follows" : $"the next is from {BackupManifest.Precisely(next.First)}");
    }

    private IEnumerable<ChosenPoint> LastOfEachChain(DateTimeOffset at) => chains.SelectMany(
        chain => PointOrder.WithReliableTimes(chain, now).Where(point => point.At <= at).TakeLast(1),
        static (chain, last) => new ChosenPoint(chain, last));

    private IEnumerable<PointSpan> SpansOf(ListedChain chain)
    {
        var points = PointOrder.WithReliableTimes(chain, now);
        for (var (first, last) = (0, 0); last < points.Length; last++)
        {
            if (last == points.Length - 1 || points[last + 1].At - points[last].At > MaxDistance)
            {
                yield return new(points[first].At, points[last].At, last - first + 1, chain.Name.Kind == ChainKind.Continuous);
                first = last + 1;
            }
        }
    }

    private static List<PointSpan> Join(IEnumerable<PointSpan> sorted)
    {
        var joined = new List<PointSpan>();
        foreach (var span in sorted)
        {
            if (joined is [.., var last] && span.First <= last.Last)
            {
                joined[^1] = (span.Last > last.Last ? span : last) with { First = last.First, Points = last.Points + span.Points };
            }
            else
            {
                joined.Add(span);
            }
        }

        return joined;
    }
}
