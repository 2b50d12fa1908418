using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Which points are meant.</summary>
/// <param name="At">Null: the newest.</param>
/// <param name="Keyspaces">Null: all that existed then.</param>
/// <param name="System">Null: the only one that fits.</param>
/// <param name="MayBeInGap">True if the time is that of an earlier choice.</param>
internal sealed record PointQuery(
    DateTimeOffset? At = null, IReadOnlyCollection<string>? Keyspaces = null, string? System = null, bool MayBeInGap = false);

/// <summary>What a bucket has of one system for one name of a keyspace.</summary>
internal sealed record CatalogEntry(string System, string Keyspace, IReadOnlyList<PointSpan> Spans, ChosenPoint? Chosen, string? Gap);

/// <summary>A point for each keyspace.</summary>
/// <param name="Points">By the names of their keyspaces.</param>
/// <param name="Newest">The one that tells the most about the system.</param>
internal sealed record PointChoice(IReadOnlyList<ChosenPoint> Points, ChainPoint Newest);

/// <summary>Finds the points in a bucket.</summary>
internal static class ChainCatalog
{
    public static async Task<List<CatalogEntry>> ListAsync(Bucket bucket, PointQuery query, CancellationToken cancellationToken)
    {
        await bucket.RequireFormatAsync(mayBegin: false, cancellationToken).ConfigureAwait(false);
        var (entries, known) = (new List<CatalogEntry>(), await bucket.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false));
        if (query.Keyspaces?.Except(known).FirstOrDefault() is { } missing)
        {
            throw Wrong($"{bucket.Address} has no keyspace {Shown.Quoted(missing)}, but {string.Join(", ", known)}");
        }

        foreach (var keyspace in known.Where(name => query.Keyspaces?.Contains(name) ?? true))
        {
            entries.AddRange(
                from chain in await bucket.ListLogsAsync(keyspace, cancellationToken).ConfigureAwait(false)
                where chain.Segments.Count > 0 && chain.Name.System == (query.System ?? chain.Name.System)
                group chain by chain.Name.System into chains
                let timeline = new Timeline([.. chains])
                let last = timeline.FindLast(query.At ?? DateTimeOffset.MaxValue)

                // The lists of all keyspaces together may not fit into memory.
                select new CatalogEntry(
                    chains.Key, keyspace, timeline.Spans, last is null ? null : last with { Chain = new(last.Chain.Name, []) },
                    query is { At: { } at, MayBeInGap: false } ? timeline.DescribeGap(at) : null));
        }

        return entries;
    }

    /// <exception cref="BackupException">The query fits nothing or several systems, or a time is in a gap.</exception>
    public static async Task<PointChoice> ChooseAsync(
        Bucket bucket, PointQuery query, Reporter progress, CancellationToken cancellationToken)
    {
        var all = await ListAsync(bucket, query, cancellationToken).ConfigureAwait(false);
        var entries = ChooseSystem(bucket.Address, all, query);
        foreach (var other in all.Where(static one => one.Chosen is not null).Select(static one => one.System).Except([entries[0].System]))
        {
            progress.Notice($"The backups of a former system had ended by then. To take those, give --system {other} without --at");
        }

        var newest = await ReadNewestAsync(bucket, entries, cancellationToken).ConfigureAwait(false);
        var (points, names) = (new List<ChosenPoint>(), query.Keyspaces ?? newest.Keyspaces);
        foreach (var name in names.Distinct().Order(StringComparer.Ordinal))
        {
            switch (entries.Find(entry => entry.Keyspace == name))
            {
                case { Gap: { } gap }:
                    throw Wrong($"{BackupManifest.Precisely(query.At!.Value)} is in a gap of keyspace {Shown.Quoted(name)}: {gap}");
                case { Chosen: { } point }:
                    points.Add(point);
                    progress.Notice($"{name}: taking its restore point of {BackupManifest.Precisely(point.Segment.At)}");
                    break;
                case var entry:
                    var lack = $"keyspace {Shown.Quoted(name)} has no restore point{DescribeFirst(entry?.Spans ?? [])}";
                    progress.Notice(query.Keyspaces is null ? $"Left out: {lack}" : throw Wrong(lack));
                    break;
            }
        }

        foreach (var dropped in entries.Where(entry => entry.Chosen is not null && !names.Contains(entry.Keyspace)))
        {
            progress.Notice($"Left out: keyspace {Shown.Quoted(dropped.Keyspace)} was dropped by then. To get it, name it with --keyspace");
        }

        if (points.Any(one => one.Chain.Name.Kind == ChainKind.Continuous && newest.To - one.Segment.At > TimeSpan.FromSeconds(30)))
        {
            progress.Notice("A keyspace that does not change gets a restore point only every ten minutes, so an older restore point may "
                + "still contain all writes");
        }

        if (newest.Roles is null)
        {
            progress.Notice("These restore points have no users and permissions, because their writer could not see them");
        }

        return new(points, newest);
    }

    /// <summary>Asks which system is meant.</summary>
    public static BackupException AskForSystem(BackupAddress address, IEnumerable<CatalogEntry> entries) => Wrong(
        $"{address} has backups of several systems, for example because one was bootstrapped again. Choose one:" + string.Concat(
            from entry in entries
            from span in entry.Spans
            group span by entry.System into spans
            orderby spans.Min(static span => span.First)
            select $"\n  --system {spans.Key}    from {BackupManifest.Precisely(spans.Min(static span => span.First))} "
                + $"to {BackupManifest.Precisely(spans.Max(static span => span.Last))}"));

    // The newest point may be of a user who cannot see roles.
    private static async Task<ChainPoint> ReadNewestAsync(Bucket bucket, List<CatalogEntry> entries, CancellationToken cancellationToken)
    {
        ChainPoint? newest = null;
        foreach (var (chain, last) in entries.Select(static entry => entry.Chosen).OfType<ChosenPoint>()
            .OrderByDescending(static point => point.Segment.At).TakeWhile(_ => newest?.Roles is null))
        {
            var point = (await bucket.WalkBackAsync(chain, last, cancellationToken).FirstAsync(cancellationToken).ConfigureAwait(false))
                .Segment.Point ?? throw new BackupDamagedException($"{chain.Name.Log}{last} has no restore point");
            newest = (newest ?? point) with { Roles = point.Roles };
        }

        return newest!;
    }

    private static List<CatalogEntry> ChooseSystem(BackupAddress address, List<CatalogEntry> entries, PointQuery query)
    {
        var systems = entries.Where(static entry => entry.Chosen is not null).GroupBy(static entry => entry.System).ToArray();

        // A system that had ended is not meant beside one that was running.
        var running = Array.FindAll(systems, static system => system.Any(static entry => entry.Gap is null));
        return (running.Length > 0 ? running : systems) switch
        {
            [] => throw Wrong($"{address} has no restore point{(query.System is null ? "" : " of that system")}"
                + DescribeFirst([.. entries.SelectMany(static entry => entry.Spans)])),
            [var only] => entries.FindAll(entry => entry.System == only.Key),
            _ => throw AskForSystem(address, entries),
        };
    }

    private static string DescribeFirst(IReadOnlyList<PointSpan> spans) =>
        spans.Count == 0 ? "" : $" by then. The first is from {BackupManifest.Precisely(spans.Min(static span => span.First))}";

    private static BackupException Wrong(string message) => new(BackupError.InvalidArgument, message);
}
