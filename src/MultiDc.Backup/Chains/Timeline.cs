namespace MultiDc.Backup.Chains;

/// <summary>A time in which a keyspace has points without a gap. A chain that is not continuous has only one.</summary>
internal sealed record PointSpan(DateTimeOffset First, DateTimeOffset Last, int Points, bool IsContinuous);

internal sealed record ChosenPoint(ListedChain Chain, SegmentName Segment);

/// <summary>The points that one system has for one name of a keyspace. Pure.</summary>
internal sealed class Timeline(IReadOnlyList<ListedChain> chains)
{
    /// <summary>A running chain has its points closer together, even if nothing changes.</summary>
    public static readonly TimeSpan MaxDistance = 1.5 * ChainWriter.IdlePointEvery;

    /// <summary>The earliest first.</summary>
    public IReadOnlyList<PointSpan> Spans { get; } = Join(chains.SelectMany(SpansOf).OrderBy(static span => span.First));

    /// <summary>The last point that has ended by then. Null if there is none.</summary>
    public ChosenPoint? FindLast(DateTimeOffset at) => chains
        .SelectMany(chain => chain.Points.Where(point => point.At <= at).TakeLast(1), static (chain, last) => new ChosenPoint(chain, last))
        .MaxBy(static one => one.Segment.At);

    /// <summary>Names the neighbours of a time after which a continuous backup had stopped. Null if it is in no gap.</summary>
    public string? DescribeGap(DateTimeOffset at)
    {
        var (before, next) = (Spans.LastOrDefault(span => span.First <= at), Spans.FirstOrDefault(span => span.First > at));

        // A chain that runs makes a point when the next one begins. Without such a point, it has ended.
        var mayRun = next is null && !chains.Any(chain => chain.Name.Kind == ChainKind.Continuous && chain.Name.BegunAt > before?.Last);

        // People type whole seconds.
        return before is not { IsContinuous: true } || at - before.Last < (mayRun ? MaxDistance : TimeSpan.FromSeconds(1)) ? null
            : $"its previous restore point is from {BackupManifest.Precisely(before.Last)}, and "
                + (next is null ? "none follows" : $"the next of {BackupManifest.Precisely(next.First)}");
    }

    private static IEnumerable<PointSpan> SpansOf(ListedChain chain)
    {
        for (var (first, last) = (0, 0); last < chain.Points.Length; last++)
        {
            if (last == chain.Points.Length - 1 || chain.Points[last + 1].At - chain.Points[last].At > MaxDistance)
            {
                yield return new(chain.Points[first].At, chain.Points[last].At, last - first + 1, chain.Name.Kind == ChainKind.Continuous);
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
