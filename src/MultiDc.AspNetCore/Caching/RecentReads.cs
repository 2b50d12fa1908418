namespace MultiDc.AspNetCore.Caching;

/// <summary>
/// Remembers the sliding entries that this process has just read. ASP.NET Core refreshes a session at the end of the request that has read
/// it, and that refresh would find nothing to do. Two keys can share a slot, which only costs a read.
/// </summary>
internal sealed class RecentReads
{
    private const int Slots = 16_384;

    // Another process may replace the entry with one that expires differently.
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(1);

    private readonly Read?[] reads = new Read?[Slots];

    /// <param name="key">The entry's key.</param>
    /// <param name="expiry">Its expiry after the read's own slide.</param>
    /// <param name="now">The time of the read.</param>
    public void Add(string key, Expiry expiry, DateTimeOffset now)
    {
        if (expiry.WindowTicks > 0)
        {
            Volatile.Write(ref SlotOf(key), new(key, expiry, now));
        }
    }

    public void Forget(string key) => Volatile.Write(ref SlotOf(key), null);

    /// <summary>True if a refresh would not move the entry's end.</summary>
    public bool IsFresh(string key, DateTimeOffset now) => Volatile.Read(ref SlotOf(key)) is { } read && read.Key == key
        && now >= read.At && now - read.At < Lifetime && read.Expiry.SlidAt(now) is null;

    private ref Read? SlotOf(string key) => ref reads[(uint)key.GetHashCode(StringComparison.Ordinal) % Slots];

    private sealed record Read(string Key, Expiry Expiry, DateTimeOffset At);
}
