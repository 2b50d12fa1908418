namespace MultiDc.Backup.Chains;

/// <summary>What a bucket has of one system for one name of a keyspace.</summary>
internal sealed record CatalogEntry(string System, string Keyspace, IReadOnlyList<PointSpan> Spans, ChosenPoint? Chosen, string? Gap)
{
    // The chains of several keyspaces do not begin at exactly the same time.
    private static readonly TimeSpan ChainStartDelay = TimeSpan.FromSeconds(10);

    /// <summary>True if none of the chains had begun at the time of the query.</summary>
    public bool BeginsLater { get; private init; }

    /// <summary>Other points that may be newer than the chosen one. Only their contents can tell.</summary>
    public IReadOnlyList<ChosenPoint> Rivals { get; private init; } = [];

    /// <summary>Warnings about points from the future, and about points that cannot be restored.</summary>
    public IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>Chooses a point from the listed chains of one system and keyspace name. Pure.</summary>
    public static CatalogEntry Of(IReadOnlyList<ListedChain> chains, PointQuery query, DateTimeOffset now)
    {
        var timeline = new Timeline(chains, now);
        var name = chains[0].Name;
        var entry = new CatalogEntry(name.System, name.Keyspace, timeline.Spans, null, null) { Warnings = [.. WarnOf(chains, timeline)] };
        if (query.At is { } at)
        {
            if (query.MayBeInGap && timeline.FindExactly(at) is { } exact)
            {
                return entry with { Chosen = WithoutList(exact) };
            }

            entry = entry with
            {
                Chosen = WithoutList(timeline.FindLast(at)),
                Rivals = [.. timeline.FindRivals(at).Select(static rival => WithoutList(rival)!)],
                BeginsLater = chains.All(chain => chain.Name.BegunAt - at > ChainStartDelay),
            };
            return query.MayBeInGap ? entry : entry with { Gap = timeline.DescribeGap(at) };
        }

        var newest = PointOrder.FindNewest(chains);
        var rivals = newest is null ? [] : PointOrder.FindRivals(chains, newest, now);
        return entry with { Chosen = WithoutList(newest), Rivals = [.. rivals.Select(static rival => WithoutList(rival)!)] };
    }

    private static IEnumerable<string> WarnOf(IReadOnlyList<ListedChain> chains, Timeline timeline)
    {
        var keyspace = chains[0].Name.Keyspace;
        if (timeline.FutureTime is { } future)
        {
            yield return $"{keyspace}: a restore point is dated {BackupManifest.Precisely(future)}, which is in the future. "
                + "Check the clocks of the silos and of this machine";
        }

        foreach (var chain in chains.Where(static chain => !chain.IsWhole))
        {
            var wholeSegments = chain.Segments.DistinctBy(static one => one.Number).TakeWhile(static (one, at) => one.Number == at).Count();
            if (chain.Points.Where(point => point.Number >= wholeSegments).ToArray() is [var first, ..] lost)
            {
                yield return $"{keyspace}: the restore points from {BackupManifest.Precisely(first.At)} to "
                    + $"{BackupManifest.Precisely(lost[^1].At)} cannot be restored, because {chain.Name} lacks segment {wholeSegments}";
            }
        }
    }

    // The lists of all keyspaces together may not fit into memory.
    private static ChosenPoint? WithoutList(ChosenPoint? point) => point is null ? null : point with { Chain = new(point.Chain.Name, []) };
}
