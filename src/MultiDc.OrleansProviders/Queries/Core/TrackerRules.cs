using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>Decides what the trackers in a shard's pages allow.</summary>
internal static class TrackerRules
{
    /// <summary>A query reads every marked state, so it waits while an index has more marks.</summary>
    public const int MaxMarks = 5000;

    /// <summary>Null if the shard has no tracker for the index, or tracks another state under its name.</summary>
    public static IndexTracker? Find(ShardPage page, TrackedIndex index) => page.Trackers.FirstOrDefault(tracker => tracker.Index == index);

    /// <summary>
    /// True if a query may use a page. A reset between two pages could have removed entries, even if a build has completed since.
    /// </summary>
    /// <param name="page">The page.</param>
    /// <param name="index">The index.</param>
    /// <param name="first">The first page that the query has read from this shard.</param>
    public static bool IsUsable(ShardPage page, TrackedIndex index, ShardPage first) =>
        Find(page, index) is { IsComplete: true } tracker && tracker == Find(first, index);

    /// <summary>A repair between the two reads could have replaced a mark with an entry, so the entries must not be older.</summary>
    public static bool FollowsMarks(ShardPage entries, ShardPage lastMarks) => entries.Revision.Value >= lastMarks.Revision.Value;
}
