using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Which points are meant.</summary>
/// <param name="At">Null: the newest.</param>
/// <param name="Keyspaces">Null: all that existed then.</param>
/// <param name="System">Null: the only one that fits.</param>
/// <param name="MayBeInGap">True if the time is that of an earlier choice.</param>
internal sealed record PointQuery(
    DateTimeOffset? At = null, IReadOnlyCollection<string>? Keyspaces = null, string? System = null, bool MayBeInGap = false)
{
    /// <summary>Null unless the points are restored into a running system.</summary>
    public RestoreTarget? Target { get; init; }

    /// <summary>True if a keyspace whose first backup is unfinished is an error too.</summary>
    public bool MustBeComplete { get; init; }

    /// <summary>True if only permissions are restored, so a keyspace without backups is no error.</summary>
    public bool IsForRights { get; init; }

    /// <summary>True if only some keys of one keyspace are restored, so the points of the others need not fit.</summary>
    public bool IsForSomeKeys { get; init; }
}

/// <summary>A point for each keyspace.</summary>
/// <param name="Points">By the names of their keyspaces.</param>
/// <param name="Newest">The one that tells the most about the system.</param>
internal sealed record PointChoice(IReadOnlyList<ChosenPoint> Points, ChainPoint Newest)
{
    /// <summary>The instant at which all keyspaces were as in these points. Null if there is none, as with registers.</summary>
    public DateTimeOffset? Instant { get; init; }
}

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
                select CatalogEntry.Of([.. chains], query, bucket.Time.GetUtcNow()));
        }

        return entries;
    }

    /// <exception cref="BackupException">The query fits nothing or several systems, or a time is in a gap.</exception>
    public static async Task<PointChoice> ChooseAsync(
        Bucket bucket, PointQuery query, Reporter progress, CancellationToken cancellationToken)
    {
        var all = await ListAsync(bucket, query, cancellationToken).ConfigureAwait(false);
        var entries = await ChooseSystemAsync(bucket, all, query, cancellationToken).ConfigureAwait(false);
        var newest = await NewestPoints.DescribeSystemAsync(bucket, entries, cancellationToken).ConfigureAwait(false);
        if (SystemChoice.MustBeNamed(newest.ClusterId, all, query))
        {
            throw await AskForSystemAsync(bucket, all, query.Target, cancellationToken).ConfigureAwait(false);
        }

        foreach (var other in all.Where(static one => one.Chosen is not null).Select(static one => one.System).Except([entries[0].System]))
        {
            progress.Notice($"Another system has only earlier restore points. To use those, specify --system {other} without --at");
        }

        foreach (var warning in entries.SelectMany(static entry => entry.Warnings))
        {
            progress.Notice(warning);
        }

        // Silos back up every keyspace, whereas 'backup create' may have been given only some.
        var expectsAll = query.Keyspaces is null && entries.Exists(static one => one.Chosen is { Chain.Name.Kind: not ChainKind.Manual });
        var (points, names) = (new List<ChosenPoint>(), query.Keyspaces ?? newest.Keyspaces);
        foreach (var name in names.Distinct().Order(StringComparer.Ordinal))
        {
            var found = entries.Find(entry => entry.Keyspace == name);
            var lack = $"keyspace {Shown.Quoted(name)} has no restore point{DescribeFirst(found?.Spans ?? [])}";
            switch (found)
            {
                case { Gap: { } gap }:
                    throw Wrong($"{BackupManifest.Precisely(query.At!.Value)} is in a gap of keyspace {Shown.Quoted(name)}: {gap}");
                case { Chosen: { } point }:
                    points.Add(point);
                    break;
                case null or { BeginsLater: true } when expectsAll && !query.IsForRights
                    && !await WasDroppedLaterAsync(bucket, query, entries[0].System, name, cancellationToken).ConfigureAwait(false):
                case { Spans: [] } when expectsAll && query.MustBeComplete:
                    throw new BackupDamagedException(
                        $"{lack}. Its backups were deleted or have expired, or the first one has not finished. "
                        + "To continue without it, name the other keyspaces with --keyspace. "
                        + "In a new system, then restore the remaining permissions with --only-rights");
                default:
                    progress.Notice(query.Keyspaces is null ? $"Left out: {lack}" : throw Wrong(lack));
                    break;
            }
        }

        var choice = new PointChoice(points, newest);
        if (!query.IsForRights && !query.IsForSomeKeys)
        {
            choice = await new CommonInstant(bucket, choice, progress).SettleAsync(cancellationToken).ConfigureAwait(false);
        }

        foreach (var (chain, point) in choice.Points)
        {
            progress.Notice($"{chain.Name.Keyspace}: taking its restore point of {BackupManifest.Precisely(point.At)}");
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

        return choice;
    }

    /// <summary>Asks which system is meant.</summary>
    public static async Task<BackupException> AskForSystemAsync(
        Bucket bucket, IEnumerable<CatalogEntry> entries, RestoreTarget? target, CancellationToken cancellationToken)
    {
        var lines = new List<string>();
        foreach (var system in entries.Where(static entry => entry.Spans.Count > 0).OrderBy(static entry => entry.Spans[0].First)
            .GroupBy(static entry => entry.System))
        {
            var clusterId = await NewestPoints.TryReadClusterIdAsync(bucket, system, cancellationToken).ConfigureAwait(false);
            lines.Add($"\n  --system {system.Key}    from {BackupManifest.Precisely(system.First().Spans[0].First)} "
                + $"to {BackupManifest.Precisely(system.Max(static entry => entry.Spans[^1].Last))}"
                + (clusterId is null ? "" : $", ClusterId {Shown.Quoted(clusterId)}")
                + (system.Key == target?.System ? " (the target of this restore)" : ""));
        }

        var problem = (lines.Count, target?.System) switch
        {
            (_, "") => "may have backups of a clone, and the silos cannot tell now which are their own. Choose:",
            (1, _) when target is not null => "has these backups only from a system other than the target. To restore them anyway, add:",
            _ => "has backups of several systems, for example because one was bootstrapped again or cloned. Choose one:",
        };
        return Wrong($"{bucket.Address} {problem}{string.Concat(lines)}");
    }

    private static async Task<List<CatalogEntry>> ChooseSystemAsync(
        Bucket bucket, List<CatalogEntry> all, PointQuery query, CancellationToken cancellationToken)
    {
        if (all.TrueForAll(static entry => entry.Chosen is null))
        {
            throw Wrong($"{bucket.Address} has no restore point{(query.System is null ? "" : " of that system")}"
                + DescribeFirst([.. all.SelectMany(static entry => entry.Spans)]));
        }

        var system = SystemChoice.Choose(all, query)
            ?? throw await AskForSystemAsync(bucket, all, query.Target, cancellationToken).ConfigureAwait(false);
        return await NewestPoints.SettleAsync(bucket, all.Where(entry => entry.System == system), cancellationToken).ConfigureAwait(false);
    }

    // The backups of such a keyspace were probably deleted on purpose, with 'backup forget'.
    private static async Task<bool> WasDroppedLaterAsync(
        Bucket bucket, PointQuery query, string system, string keyspace, CancellationToken cancellationToken)
    {
        if (query.At is null)
        {
            return false;
        }

        var newest = await ListAsync(bucket, new(System: system), cancellationToken).ConfigureAwait(false);
        return await NewestPoints.TryReadKeyspacesAsync(bucket, newest, cancellationToken).ConfigureAwait(false) is { } existing
            && !existing.Contains(keyspace);
    }

    private static string DescribeFirst(IReadOnlyList<PointSpan> spans) =>
        spans.Count == 0 ? "" : $" by then. The first is from {BackupManifest.Precisely(spans.Min(static span => span.First))}";

    private static BackupException Wrong(string message) => new(BackupError.InvalidArgument, message);
}
