namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>The part of a relayed call in the protocol of cached reads. The numbers are a format on the wire.</summary>
internal enum CacheStep : byte
{
    None = 0,

    /// <summary>The caller wants to cache the result.</summary>
    Read = 1,

    /// <summary>The caller asks to extend its permit, or returns it: see <see cref="Permit.Returned"/>. There is no request.</summary>
    Renew = 2,

    /// <summary>The receiver must drop the results of the grain. There is no request, and any result is the acknowledgement.</summary>
    Revoke = 3,
}

/// <summary>The owner's answer to a renewal, or to a read whose result may be cached. This is a format on the wire.</summary>
/// <param name="Epoch">Identifies the permit.</param>
/// <param name="Duration">How long the permit lasts, counted from when the caller asked. Zero does not extend it.</param>
/// <param name="Result">The serialized response of a read.</param>
/// <param name="IsShared">True if other callers may get that result too.</param>
/// <param name="TouchPeriod">How often a hit must also reach the grain, so that it stays active. Zero if none must.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.CacheGrant")]
internal sealed record CacheGrant(
    [property: Id(0)] long Epoch, [property: Id(1)] TimeSpan Duration, [property: Id(2)] byte[]? Result = null,
    [property: Id(3)] bool IsShared = false, [property: Id(4)] TimeSpan TouchPeriod = default);
