using Microsoft.Extensions.Caching.Distributed;
using MultiDc.Client;

namespace MultiDc.AspNetCore.Caching;

/// <summary>When an entry of the cache ends. Times are ticks of UTC. Pure.</summary>
/// <param name="EndTicks">The entry is gone from this time on, unless a read slides it before.</param>
/// <param name="LatestEndTicks">The absolute expiration. No read slides the entry past it.</param>
/// <param name="WindowTicks">The sliding expiration. Zero if there is none.</param>
internal readonly record struct Expiry(long EndTicks, long LatestEndTicks, long WindowTicks)
{
    private const long Never = long.MaxValue;
    private const long SlowWriteTicks = 10 * TimeSpan.TicksPerSecond;

    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration has passed.</exception>
    public static Expiry Of(DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        if (options.AbsoluteExpiration <= now)
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), options.AbsoluteExpiration, "The absolute expiration must be in the future.");
        }

        var latest = Math.Min(options.AbsoluteExpiration?.UtcTicks ?? Never, After(now, options.AbsoluteExpirationRelativeToNow?.Ticks));
        return new(Math.Min(latest, After(now, options.SlidingExpiration?.Ticks)), latest, options.SlidingExpiration?.Ticks ?? 0);
    }

    public bool HasEnded(DateTimeOffset now) => now.UtcTicks >= EndTicks;

    /// <summary>True if more than half of the window remains, and enough time for a slow write.</summary>
    public bool CanSlideLater(DateTimeOffset now) => EndTicks - now.UtcTicks > Math.Max(WindowTicks / 2, SlowWriteTicks);

    /// <summary>The expiry after a read. Null if the entry need not be written.</summary>
    public Expiry? SlidAt(DateTimeOffset now)
    {
        // Each slide is a write. A request reads and refreshes its session within milliseconds, and must not write twice.
        var leastStep = Math.Clamp(WindowTicks / 100, 1, TimeSpan.TicksPerSecond);
        var end = Math.Min(LatestEndTicks, After(now, WindowTicks));

        // After a writer whose clock was ahead, no read would move the end, and the key would expire while it is in use.
        // Only the key is renewed, because the wrong clock may be ours. With an absolute expiration, that could overrun it.
        if (WindowTicks > 0 && LatestEndTicks == Never && EndTicks - end > WindowTicks / 2)
        {
            return this;
        }

        return WindowTicks > 0 && end - EndTicks >= leastStep ? this with { EndTicks = end } : null;
    }

    /// <summary>The time after which MultiDc may delete the key. Null if it cannot count that far, so that the key must stay.</summary>
    public TimeToLive? TimeToLiveAt(DateTimeOffset now)
    {
        var end = WindowTicks > 0 ? Math.Min(EndTicks, After(now, WindowTicks)) : EndTicks;
        var left = TimeSpan.FromTicks(Math.Max(end - now.UtcTicks, TimeToLive.MinLength.Ticks));
        return left <= TimeToLive.MaxLength ? new TimeToLive(left) : null;
    }

    private static long After(DateTimeOffset now, long? ticks) => ticks < Never - now.UtcTicks ? now.UtcTicks + ticks.Value : Never;
}
