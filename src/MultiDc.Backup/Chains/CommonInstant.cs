using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>
/// Chooses restore points that belong to one instant. The last points of the keyspaces may not, because their writer can stop between
/// two uploads, or one chain can have a gap.
/// </summary>
internal sealed class CommonInstant(Bucket bucket, PointChoice choice, Reporter progress)
{
    // Going back further loses so many writes of the other keyspaces that the operator must decide.
    private static readonly TimeSpan LongestStepBack = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, ChainPoint?> read = [];

    /// <summary>Replaces the points with earlier ones if necessary.</summary>
    /// <exception cref="BackupException">The keyspaces have no recent instant in common.</exception>
    public async Task<PointChoice> SettleAsync(CancellationToken cancellationToken)
    {
        var fit = await CheckAsync(choice.Points, cancellationToken).ConfigureAwait(false);
        if (fit.Lagging is [])
        {
            return Conclude(choice.Points, fit);
        }

        // Registers have no instant, so their points stay.
        var newest = fit.Compared.Max(static one => one.Segment.At);
        var lastStored = fit.Compared.Max(static one => one.Segment.StoredAt);
        var recent = new List<ChosenPoint[]>();
        foreach (var point in choice.Points)
        {
            recent.Add(fit.Compared.Contains(point)
                ? await ListRecentAsync(point, newest - LongestStepBack, cancellationToken).ConfigureAwait(false)
                : [point]);
        }

        // The service's clock must agree, or a point from a writer's clock that was ahead could pass for a recent one.
        var times = recent.SelectMany(static points => points).Select(static one => one.Segment)
            .Where(one => one.At < newest && newest - one.At <= LongestStepBack && lastStored - one.StoredAt <= LongestStepBack)
            .Select(static one => one.At).Distinct().OrderDescending();
        foreach (var at in times)
        {
            ChosenPoint[] earlier = [.. choice.Points.Zip(recent, (chosen, points) => LastOf(chosen, points, at)).OfType<ChosenPoint>()];
            if (earlier.Length == recent.Count
                && await CheckAsync(earlier, cancellationToken).ConfigureAwait(false) is { Lagging: [] } found)
            {
                progress.Notice($"The last instant that all keyspaces have is {BackupManifest.Precisely(at)}, because {Describe(fit)}. "
                    + "To get the later writes of another keyspace, restore it alone with --keyspace");
                return Conclude(earlier, found);
            }
        }

        throw new BackupException(
            BackupError.InvalidArgument,
            $"the keyspaces have no restore points of one instant near {BackupManifest.Precisely(newest)}, because {Describe(fit)}. "
                + $"Choose an earlier instant with --at \"{BackupManifest.Precisely(fit.Lagging.Min(static one => one.Segment.At))}\", or "
                + "restore the keyspaces separately with --keyspace");

        ChosenPoint? LastOf(ChosenPoint chosen, ChosenPoint[] points, DateTimeOffset at) =>
            fit.Compared.Contains(chosen) ? Array.FindLast(points, one => one.Segment.At <= at) : chosen;
    }

    private static string Describe(Fit fit) => string.Join(", and ", fit.Lagging.Select(static one =>
        $"the last restore point of {Shown.Quoted(one.Chain.Name.Keyspace)} is from {BackupManifest.Precisely(one.Segment.At)}"));

    private PointChoice Conclude(IReadOnlyList<ChosenPoint> points, Fit fit)
    {
        if (fit.Unrelated.Count > 0 && points.Count > 1)
        {
            var names = string.Join(", ", fit.Unrelated.Select(static one => one.Chain.Name.Keyspace));
            progress.Notice($"Warning: these keyspaces were backed up separately, so they can be from different instants: {names}");
        }

        return choice with { Points = points, Instant = fit.Instant };
    }

    // A point that cannot be read is left as it is, so that the restore reports the damage.
    private async Task<Fit> CheckAsync(IReadOnlyList<ChosenPoint> points, CancellationToken cancellationToken)
    {
        var known = new List<(ChosenPoint Chosen, ChainPoint Point)>();
        foreach (var chosen in points)
        {
            var name = chosen.Chain.Name.Log + chosen.Segment;
            if (!read.TryGetValue(name, out var point))
            {
                point = read[name] = await NewestPoints.TryReadAsync(bucket, chosen, cancellationToken).ConfigureAwait(false);
            }

            if (point is not null && !BackupManifest.FromJson(point.Settings).HasRegisters)
            {
                known.Add((chosen, point));
            }
        }

        // A wrong clock can hide which point is the newest, so each may name the instant.
        var fits = known.OrderByDescending(static one => one.Chosen.Segment.At).Select(one => FitTo(one, known)).ToList();
        if (fits.Find(static fit => fit is { Lagging: [], Unrelated: [] }) is { } whole)
        {
            return known.Count == points.Count ? whole : whole with { Instant = null };
        }

        return fits.FirstOrDefault() ?? new([], [], [], null);
    }

    private Fit FitTo((ChosenPoint Chosen, ChainPoint Point) newest, List<(ChosenPoint Chosen, ChainPoint Point)> points)
    {
        var lagging = new List<ChosenPoint>();
        var unrelated = new List<ChosenPoint>();
        foreach (var (chosen, point) in points)
        {
            var keyspace = chosen.Chain.Name.Keyspace;
            var wanted = newest.Point.Contents?.GetValueOrDefault(keyspace);

            // Silos include all keyspaces in an instant, so one that is missing was dropped then, and has been restored since.
            var isExpected = newest is { Point.Contents: not null, Chosen.Chain.Name.Kind: not ChainKind.Manual }
                && choice.Newest.Keyspaces.Contains(keyspace);
            if (point.Contents is null || (wanted is null && !isExpected))
            {
                unrelated.Add(chosen);
            }
            else if (point.Contents.GetValueOrDefault(keyspace) != wanted)
            {
                lagging.Add(chosen);
            }
        }

        var compared = points.ConvertAll(static one => one.Chosen);
        return new(compared, lagging, unrelated, lagging.Count + unrelated.Count == 0 ? newest.Point.From : null);
    }

    // The points of the same keyspace up to the chosen one, back to the last one before a time. Earliest first.
    private async Task<ChosenPoint[]> ListRecentAsync(ChosenPoint chosen, DateTimeOffset since, CancellationToken cancellationToken)
    {
        var own = chosen.Chain.Name;
        ChosenPoint[] all =
        [
            .. from chain in await bucket.ListLogsAsync(own.Keyspace, cancellationToken).ConfigureAwait(false)
               where chain.Name.System == own.System && chain.Name.Origin == own.Origin
               from point in PointOrder.WithReliableTimes(chain, bucket.Time.GetUtcNow())
               where point.At <= chosen.Segment.At
               orderby point.At
               select new ChosenPoint(new(chain.Name, []), point),
        ];
        return all[Math.Max(0, Array.FindLastIndex(all, one => one.Segment.At <= since))..];
    }

    /// <summary>How points relate to the instant of one of them.</summary>
    /// <param name="Compared">The points of keyspaces with Raft shards that could be read.</param>
    /// <param name="Lagging">Their keyspaces had other contents at that instant.</param>
    /// <param name="Unrelated">They were not backed up together with it.</param>
    /// <param name="Instant">The instant, if all points belong to it.</param>
    private sealed record Fit(List<ChosenPoint> Compared, List<ChosenPoint> Lagging, List<ChosenPoint> Unrelated, DateTimeOffset? Instant);
}
