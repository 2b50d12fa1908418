namespace MultiDc.Routing.Bulk;

/// <summary>Defines how much traffic counts as bulk data, for both calls and appends.</summary>
internal static class BulkLimits
{
    /// <summary>Whether a round trip is so short that both ends are probably in one site, with a fast network between them.</summary>
    public static bool IsNear(TimeSpan? distance) => distance < TimeSpan.FromMilliseconds(3);

    /// <summary>The unconfirmed bytes that one keyspace may have on the connection that carries pings and heartbeats.</summary>
    public static long LightBytes(TimeSpan? distance) => IsNear(distance) ? 1024 * 1024 : 32 * 1024;
}
