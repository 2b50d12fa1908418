namespace MultiDc.Server.Diagnostics;

/// <summary>Makes one incident of an outage and those that recur before its datacenter or silo has caught up. Pure.</summary>
internal static class RecurringOutages
{
    /// <returns>The incidents, latest first.</returns>
    public static List<SystemIncident> Merge(IEnumerable<SystemIncident> incidents)
    {
        var merged = new List<SystemIncident>();
        foreach (var incident in incidents.OrderBy(static one => one.LastHeard))
        {
            var index = merged.FindLastIndex(earlier => IsRecurrence(earlier, incident));
            if (index < 0)
            {
                merged.Add(incident);
            }
            else
            {
                merged[index] = Join(merged[index], incident);
            }
        }

        return [.. merged.OrderByDescending(static one => one.LastHeard)];
    }

    private static bool IsRecurrence(SystemIncident earlier, SystemIncident later)
    {
        var isSameParty = earlier.Datacenter == later.Datacenter && earlier.Silo == later.Silo;
        if (!isSameParty || earlier.CutFrom != later.CutFrom || earlier.HasLeft || earlier.Back is not { } back)
        {
            return false;
        }

        // The catch-up is recorded only while a console runs, so its absence proves nothing after a long time.
        var isSoonAfter = later.LastHeard >= back && later.LastHeard - back < HistoryCollector.CatchUpWatchMs;
        return isSoonAfter && (earlier.CaughtUp is null || earlier.CaughtUp > later.LastHeard);
    }

    private static SystemIncident Join(SystemIncident earlier, SystemIncident later) => earlier with
    {
        Title = later.Back is null ? later.Title : earlier.Title,
        Elected = earlier.Elected ?? later.Elected,
        FirstCommit = earlier.FirstCommit ?? later.FirstCommit,
        Back = later.Back,
        CaughtUp = later.CaughtUp,
        ShardsElected = Math.Max(earlier.ShardsElected, later.ShardsElected),
        Cause = earlier.Cause ?? later.Cause,
        Timeline =
        [
            .. earlier.Timeline.Where(static one => one.Kind != HistoryEventKind.CaughtUp).Union(later.Timeline)
                .OrderBy(static one => one.At),
        ],
        HasLeft = later.HasLeft,
        StoppedService = earlier.StoppedService || later.StoppedService,
        Recurrences = [.. earlier.Recurrences ?? [], later.LastHeard],
    };
}
