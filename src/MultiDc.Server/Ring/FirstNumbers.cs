using MultiDc.Ring;

namespace MultiDc.Server.Ring;

/// <summary>
/// Decides where the numbers of a new ring and of a new keyspace begin. Clients and other systems keep these numbers: ring versions,
/// revisions, fencing tokens, sessions and leases. So they must not repeat or go back when a keyspace or the whole system is founded anew.
/// A system without disks remembers nothing but the time. So the numbers begin at the clock, which counts faster than they do.
/// </summary>
internal static class FirstNumbers
{
    /// <summary>The distance to known numbers, if the clock is behind them. More entries than a shard commits in a day.</summary>
    public const ulong Gap = 1UL << 34;

    // With microseconds since then, revisions stay below 2^53 for 285 years. So every reader of JSON keeps them exact.
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The greatest number above which a creator can ask a keyspace to begin.</summary>
    public const ulong MaxAbove = 1UL << 52;

    /// <summary>A new ring before its first change. A ring changes less than once in a millisecond.</summary>
    /// <param name="now">The time.</param>
    /// <param name="random">Distinguishes systems that are founded in the same millisecond. Its bits keep the sum below 2^53.</param>
    public static RingSnapshot RingAt(DateTimeOffset now, int random = 0) => RingSnapshot.Empty with
    {
        Version = new(MillisecondsAt(now)),
        Founding = MillisecondsAt(now) + ((ulong)(random & 0xFFF) << 40),
    };

    /// <summary>The first index of a new keyspace. Over its life, a shard commits less than one entry in a microsecond.</summary>
    /// <param name="ring">The ring that gets the keyspace.</param>
    /// <param name="above">A revision that the keyspace must begin above, such as the greatest one of a backup.</param>
    /// <param name="now">The time.</param>
    public static ulong IndexAt(RingSnapshot ring, ulong above, DateTimeOffset now)
    {
        var (clock, known) = (MillisecondsAt(now) * 1000, Math.Max(above, ring.DroppedFirstIndex));
        return clock > known ? clock : known + Gap;
    }

    private static ulong MillisecondsAt(DateTimeOffset now) => (ulong)Math.Max(0, (now - Epoch).Ticks / TimeSpan.TicksPerMillisecond);
}
