namespace MultiDc.Backup.Chains;

/// <summary>The running system that a restore writes to.</summary>
/// <param name="System">Its id at the backup address, or null if it has no chains there.</param>
/// <param name="ClusterId">Its name, or an empty string if that is unknown.</param>
/// <param name="IsOverwritten">True if the restore may replace and delete keys.</param>
internal sealed record RestoreTarget(string? System, string ClusterId, bool IsOverwritten)
{
    public static RestoreTarget Of(SystemIdentity identity, string clusterId, bool isOverwritten)
    {
        if (identity.Candidates == 0)
        {
            return new(null, clusterId, isOverwritten);
        }

        // No backups have an empty id, so the user has to choose.
        return new(identity.Doubt is null ? identity.System : "", clusterId, isOverwritten);
    }
}

/// <summary>Decides which system's backups a query refers to. Pure.</summary>
internal static class SystemChoice
{
    /// <summary>Returns null if the user has to choose.</summary>
    public static string? Choose(IReadOnlyList<CatalogEntry> entries, PointQuery query)
    {
        if (query.System is not null)
        {
            return query.System;
        }

        var systems = entries.Where(static entry => entry.Spans.Count > 0).ToLookup(static entry => entry.System);
        var running = systems.Where(static system => system.Any(static entry => entry is { Chosen: not null, Gap: null })).ToArray();
        if (query.Target?.System is { } own)
        {
            // The caller refuses a time in a gap. A gap is never a reason to use another system.
            var isInGap = systems[own].Any(static entry => entry.Gap is not null);
            return isInGap || (running is [var single] && single.Key == own) ? own : null;
        }

        if (systems.Count == 1)
        {
            return systems.First().Key;
        }

        // A time identifies a system only if the systems followed one another.
        return running is [var only] && systems.All(other => other.Key == only.Key || Precedes(other, only) || Precedes(only, other))
            ? only.Key : null;
    }

    /// <summary>True if a backup with this cluster id may be restored into the target only when the user names its system.</summary>
    public static bool MustBeNamed(string clusterId, IReadOnlyList<CatalogEntry> entries, PointQuery query) =>
        query is { System: null, Target: { ClusterId.Length: > 0 } target } && target.ClusterId != clusterId
        && (target.IsOverwritten || entries.Any(entry => entry.System != entries[0].System));

    private static bool Precedes(IEnumerable<CatalogEntry> earlier, IEnumerable<CatalogEntry> later) =>
        earlier.Max(static entry => entry.Spans[^1].Last) < later.Min(static entry => entry.Spans[0].First);
}
