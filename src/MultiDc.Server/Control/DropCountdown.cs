using MultiDc.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Finds dropped keyspaces of which another hour has passed. The ring has the hours that are left, and each datacenter's ring grain looks
/// here now and then. An hour counts only if this process has seen the same number for an hour, by a clock that nobody can set. So the time
/// of day does not matter. Whoever starts, or was cut off, begins the hour again, so a keyspace can be kept longer, but never shorter.
/// </summary>
internal sealed class DropCountdown(TimeProvider time)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly Lock looking = new();
    private Dictionary<DroppedKeyspace, long> seenAt = [];

    /// <summary>The dropped keyspaces of which an hour has passed since this process has first seen them as they are.</summary>
    public IReadOnlyList<DroppedKeyspace> FindDue(RingSnapshot ring)
    {
        if (ring.DroppedKeyspaces.IsEmpty)
        {
            return [];
        }

        lock (looking)
        {
            var now = time.GetTimestamp();
            seenAt = ring.DroppedKeyspaces.ToDictionary(static dropped => dropped, dropped => seenAt.GetValueOrDefault(dropped, now));
            return [.. seenAt.Where(seen => time.GetElapsedTime(seen.Value, now) >= Hour).Select(static seen => seen.Key)];
        }
    }
}
