namespace MultiDc.Backup.Chains;

/// <summary>What a bucket has of one system for one name of a keyspace.</summary>
internal sealed record CatalogEntry(string System, string Keyspace, IReadOnlyList<PointSpan> Spans, ChosenPoint? Chosen, string? Gap)
{
    /// <summary>A point that is earlier in sequence than the chosen one, but has a later time. Their revisions decide.</summary>
    public ChosenPoint? Rival { get; private init; }

    /// <summary>A warning about a point from the future, or null.</summary>
    public string? Warning { get; private init; }

    /// <summary>Chooses a point from the listed chains of one system and keyspace name. Pure.</summary>
    public static CatalogEntry Of(IReadOnlyList<ListedChain> chains, PointQuery query, DateTimeOffset now)
    {
        var timeline = new Timeline(chains, now);
        var name = chains[0].Name;
        var entry = new CatalogEntry(name.System, name.Keyspace, timeline.Spans, null, null)
        {
            Warning = timeline.FutureTime is not { } future ? null
                : $"{name.Keyspace}: a restore point is dated {BackupManifest.Precisely(future)}, which is in the future. "
                    + "Check the clocks of the silos and of this machine",
        };
        if (query.At is { } at)
        {
            return query.MayBeInGap
                ? entry with { Chosen = WithoutList(timeline.FindExactly(at) ?? timeline.FindLast(at)) }
                : entry with { Chosen = WithoutList(timeline.FindLast(at)), Gap = timeline.DescribeGap(at) };
        }

        var newest = PointOrder.FindNewest(chains);
        var latest = timeline.FindLast(now + PointOrder.Tolerance);
        var isRival = latest?.Segment.At > newest?.Segment.At && latest?.Chain.Name.Origin == newest?.Chain.Name.Origin;
        return entry with { Chosen = WithoutList(newest), Rival = isRival ? WithoutList(latest) : null };
    }

    // The lists of all keyspaces together may not fit into memory.
    private static ChosenPoint? WithoutList(ChosenPoint? point) => point is null ? null : point with { Chain = new(point.Chain.Name, []) };
}
