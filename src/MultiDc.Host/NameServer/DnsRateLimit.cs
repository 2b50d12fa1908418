namespace MultiDc.Host.NameServer;

/// <summary>
/// Counts the queries of each client address in each second. The sender of UDP can be forged, so the table has a fixed size, and a few
/// addresses share a count.
/// </summary>
internal sealed class DnsRateLimit(int maxPerSecond, TimeProvider time)
{
    private readonly Lock gate = new();
    private readonly (long Second, int Count)[] counts = new (long, int)[16_384];

    public bool TryAdmit(System.Net.IPAddress client)
    {
        var second = time.GetTimestamp() / time.TimestampFrequency;
        lock (gate)
        {
            ref var slot = ref counts[HashCode.Combine(client) & (counts.Length - 1)];
            slot = (second, slot.Second == second ? slot.Count + 1 : 1);
            return slot.Count <= maxPerSecond;
        }
    }
}
