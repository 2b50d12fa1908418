using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Reads points to find the newest ones, because the times in their names can come from a wrong clock.</summary>
internal static class NewestPoints
{
    /// <summary>Replaces each chosen point with a rival that is newer.</summary>
    public static async Task<List<CatalogEntry>> SettleAsync(
        Bucket bucket, IEnumerable<CatalogEntry> entries, CancellationToken cancellationToken)
    {
        var settled = new List<CatalogEntry>();
        foreach (var entry in entries)
        {
            settled.Add(await SettleAsync(bucket, entry, cancellationToken).ConfigureAwait(false));
        }

        return settled;
    }

    /// <summary>Returns the chosen point that knows the system's latest keyspaces, with the latest roles that any of them has.</summary>
    /// <exception cref="BackupDamagedException">The point with the latest time cannot be read.</exception>
    public static async Task<ChainPoint> DescribeSystemAsync(
        Bucket bucket, IEnumerable<CatalogEntry> system, CancellationToken cancellationToken)
    {
        var latestFirst = LatestFirst(system);

        // The unreadable point of a dropped keyspace must not block every restore until its date has passed.
        while (latestFirst.Any(other => PointOrder.IsOvertaken(latestFirst[0], other, bucket.Time.GetUtcNow()))
            && await TryReadAsync(bucket, latestFirst[0], cancellationToken).ConfigureAwait(false) is null)
        {
            latestFirst = latestFirst[1..];
        }

        var newest = await ReadAsync(bucket, latestFirst[0], cancellationToken).ConfigureAwait(false);
        foreach (var chosen in latestFirst.Skip(1))
        {
            // If a silo of 0.4.0 wrote last, only the times can tell. Roles are missing if a point's writer could not see them.
            var mayBeNewer = newest.Ring is not null && PointOrder.MayFollow(chosen, latestFirst[0], bucket.Time.GetUtcNow());
            if ((mayBeNewer || newest.Roles is null)
                && await TryReadAsync(bucket, chosen, cancellationToken).ConfigureAwait(false) is { } point)
            {
                newest = mayBeNewer && point.Ring > newest.Ring ? point with { Roles = point.Roles ?? newest.Roles }
                    : newest with { Roles = newest.Roles ?? point.Roles };
            }
        }

        return newest;
    }

    /// <summary>For commands that also work without the key. Null if the name cannot be read.</summary>
    public static async Task<string?> TryReadClusterIdAsync(
        Bucket bucket, IEnumerable<CatalogEntry> system, CancellationToken cancellationToken) =>
        LatestFirst(system) is [var latest, ..]
            ? (await TryReadAsync(bucket, latest, cancellationToken).ConfigureAwait(false))?.ClusterId
            : null;

    /// <summary>For commands that also work without the key. Null if the system's latest keyspaces cannot be read.</summary>
    public static async Task<IReadOnlyList<string>?> TryReadKeyspacesAsync(
        Bucket bucket, IReadOnlyList<CatalogEntry> system, CancellationToken cancellationToken)
    {
        try
        {
            var settled = await SettleAsync(bucket, system, cancellationToken).ConfigureAwait(false);
            return LatestFirst(settled) is [] ? null
                : (await DescribeSystemAsync(bucket, settled, cancellationToken).ConfigureAwait(false)).Keyspaces;
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return null;
        }
    }

    // A chosen point that cannot be read gives way only to a later one, so that a restore reports damage instead of going back.
    private static async Task<CatalogEntry> SettleAsync(Bucket bucket, CatalogEntry entry, CancellationToken cancellationToken)
    {
        if (entry is not { Chosen: { } chosen, Rivals.Count: > 0 })
        {
            return entry;
        }

        if (await TryReadAsync(bucket, chosen, cancellationToken).ConfigureAwait(false) is not { } newest)
        {
            var later = entry.Rivals.Where(rival => PointOrder.IsOvertaken(chosen, rival, bucket.Time.GetUtcNow()))
                .MaxBy(static rival => rival.Segment.StoredAt);
            return later is null ? entry
                : await SettleAsync(bucket, entry with { Chosen = later }, cancellationToken).ConfigureAwait(false);
        }

        var unreadable = new List<ChosenPoint>();
        foreach (var rival in entry.Rivals)
        {
            if (await TryReadAsync(bucket, rival, cancellationToken).ConfigureAwait(false) is not { } point)
            {
                unreadable.Add(rival);
            }
            else if (PointOrder.IsNewer(point, newest)
                || (!PointOrder.IsNewer(newest, point) && PointOrder.IsOvertaken(chosen, rival, bucket.Time.GetUtcNow())))
            {
                chosen = rival;
                newest = point;
            }
        }

        // A damaged point that was stored later may be the newest. One with a retired key is old, even if it was copied last.
        foreach (var rival in unreadable.Where(one => one.Segment.StoredAt > chosen.Segment.StoredAt))
        {
            if (!await bucket.LacksKeyOfAsync(rival.Chain.Name.Log + rival.Segment, cancellationToken).ConfigureAwait(false))
            {
                return entry with { Chosen = rival };
            }
        }

        return entry with { Chosen = chosen };
    }

    private static ChosenPoint[] LatestFirst(IEnumerable<CatalogEntry> system) =>
        [.. system.Select(static entry => entry.Chosen).OfType<ChosenPoint>().OrderByDescending(static point => point.Segment.At)];

    private static bool IsUnreadable(Exception exception) =>
        exception is BackupDamagedException or BackupException { Error: BackupError.FolderUnusable };

    private static async Task<ChainPoint> ReadAsync(Bucket bucket, ChosenPoint point, CancellationToken cancellationToken)
    {
        var name = point.Chain.Name.Log + point.Segment;
        return Segment.Decode(name, await bucket.ReadAsync(name, cancellationToken).ConfigureAwait(false)).Point
            ?? throw new BackupDamagedException($"{name} has no restore point");
    }

    /// <summary>An old point can need a retired key, or be archived. That is an error only if the point is restored.</summary>
    public static async Task<ChainPoint?> TryReadAsync(Bucket bucket, ChosenPoint point, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadAsync(bucket, point, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return null;
        }
    }
}
