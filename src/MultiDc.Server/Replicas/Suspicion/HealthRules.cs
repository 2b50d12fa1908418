using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>The delays that another silo has reported, and how long ago it was asked.</summary>
internal readonly record struct PeerDelays(DatacenterId Datacenter, SiloDelays Delays, TimeSpan Age, bool IsDegraded);

/// <summary>The finding that a silo is much slower than the others at this moment.</summary>
/// <param name="Cause">The part that delays it most.</param>
/// <param name="Delay">That part's delay.</param>
/// <param name="Elsewhere">The same delay in the other silos.</param>
/// <param name="IsHung">True if its store is stuck, so that waiting for confirmation would only prolong an outage.</param>
internal readonly record struct Slowness(SlowPart Cause, TimeSpan Delay, TimeSpan Elsewhere, bool IsHung);

/// <summary>
/// Decides whether a silo is too slow to lead. A silo is judged only by the delay that it adds itself, so the result holds for any layout
/// of replicas, and a silo is not blamed for a slow neighbor. It is compared with the majority of the others, so nothing happens when
/// everybody is slow.
/// </summary>
internal static class HealthRules
{
    // On average, a write waits for half of the flush that is under way, and then for its own.
    private const double FlushesPerWrite = 1.5;

    // A forwarded write crosses a congested link more often than a ping does.
    private const double PingsPerWrite = 1.5;
    private const int SlowFactor = 2;
    private const int HungFactor = 6;
    private const int OwnQueueFactor = 2;

    /// <summary>Returns null if the silo is about as quick as the others.</summary>
    /// <param name="own">The silo's delays.</param>
    /// <param name="others">The silos that have answered recently.</param>
    /// <param name="nearest">The usual round trip to the nearest of them.</param>
    /// <param name="settings">The silo's timing.</param>
    public static Slowness? Judge(SiloDelays own, IReadOnlyList<PeerDelays> others, TimeSpan nearest, HealthSettings settings)
    {
        // Even a degraded silo is better than a hung one, so it does not delay this finding.
        if (own.Unfinished >= Longest(settings.ElectionTimeout, HungFactor * settings.LeastExcess)
            && AreQuickMeanwhile([.. others.Where(static other => !other.IsDegraded)], own.Unfinished))
        {
            return Find(SlowPart.Disk, isHung: true);
        }

        // A leader flushes while its entries travel, so its disk matters only if it is slower than that.
        var excess = Longest(WriteTime(own) - nearest, own.Pause, TravelTime(own));
        if (excess <= settings.LeastExcess || Cost(own) <= SlowFactor * Typical(others, static other => Cost(other.Delays)))
        {
            return null;
        }

        // A paused process also sees its flushes and pings complete late.
        if (own.Pause * SlowFactor >= Longest(own.Of(SlowPart.Disk), own.Network))
        {
            return Find(SlowPart.Process, isHung: false);
        }

        return Find(WriteTime(own) >= TravelTime(own) ? SlowPart.Disk : SlowPart.Network, isHung: false);

        Slowness Find(SlowPart part, bool isHung) => new(part, own.Of(part), Typical(others, other => other.Delays.Of(part)), isHung);
    }

    /// <summary>
    /// Leaders that fill their links keep a short queue in the network. They would do the same in any other silo, so that delay does not
    /// count.
    /// </summary>
    public static SiloDelays WithoutOwnQueue(SiloDelays own, HealthSettings settings) =>
        own.Network <= OwnQueueFactor * settings.LeastExcess ? own with { Network = TimeSpan.Zero } : own;

    /// <summary>
    /// A delay is a silo's own only if all its links have it. But if the second-best link is worse, callers there pay for the best one
    /// twice: on the detour to the leader, and in the commit.
    /// </summary>
    /// <param name="links">How much later than usual each other datacenter answers.</param>
    public static TimeSpan NetworkDelay(IEnumerable<TimeSpan> links) => links.Order().ToArray() switch
    {
        [] => TimeSpan.Zero,
        [var only] => only,
        [var best, var second, ..] => second < 2 * best ? second : 2 * best,
    };

    public static TimeSpan Longest(params ReadOnlySpan<TimeSpan> times)
    {
        var longest = TimeSpan.MinValue;
        foreach (var time in times)
        {
            longest = time > longest ? time : longest;
        }

        return longest;
    }

    // The reports must be from well after the write began. Earlier ones could not show that all stores have become slow together.
    private static bool AreQuickMeanwhile(IReadOnlyList<PeerDelays> others, TimeSpan unfinished) =>
        unfinished > HungFactor * Typical(others, static other => other.Delays.Of(SlowPart.Disk))
        && unfinished > 2 * Typical(others, static other => other.Age);

    private static TimeSpan WriteTime(SiloDelays delays) => Longest(delays.Flush * FlushesPerWrite, delays.Unfinished);

    // A pause makes pings late too, but delays a write only once.
    private static TimeSpan TravelTime(SiloDelays delays) => Longest(delays.Network, (delays.Network - delays.Pause) * PingsPerWrite);

    private static TimeSpan Cost(SiloDelays delays) => Longest(WriteTime(delays), delays.Pause, TravelTime(delays));

    // More than half of the other datacenters are at least this good, however many silos each has.
    private static TimeSpan Typical(IReadOnlyList<PeerDelays> others, Func<PeerDelays, TimeSpan> read) =>
        UpperMedian([.. others.GroupBy(static other => other.Datacenter, read).Select(static silos => UpperMedian([.. silos]))]);

    private static TimeSpan UpperMedian(TimeSpan[] times) => times.Order().ElementAtOrDefault(times.Length / 2);
}
