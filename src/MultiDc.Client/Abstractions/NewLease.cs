using MultiDc.Grains;

namespace MultiDc;

/// <summary>
/// Lets a batch grant a lease and bind a key to it, so that acquiring a lock takes one commit. The put carries the time to live in the
/// place of a lease's id, as in <see cref="KeyExpiry"/>. A stored batch without a grant finds no such lease.
/// </summary>
internal static class NewLease
{
    private const int KindShift = 60;
    private const ulong Kind = 5;

    public static LeaseId Of(TimeSpan timeToLive) => new((Kind << KindShift) | (ulong)timeToLive.TotalMilliseconds);

    public static bool Is(LeaseId lease) => lease.Value >> KindShift == Kind;

    /// <summary>The grant that a batch's first operation asks for. Null if there is none, or if its time to live is invalid.</summary>
    public static GrantLeaseOperation? FindGrant(WriteOperation operation)
    {
        if (operation is not BatchOperation { SpansShards: false, Then: [PutOperation put, ..] } || !Is(put.Lease))
        {
            return null;
        }

        var milliseconds = KeyExpiry.MillisecondsOf(put.Lease);
        var isValid = milliseconds >= LeaseLimits.MinTtl.TotalMilliseconds && milliseconds <= LeaseLimits.MaxTtl.TotalMilliseconds;
        return isValid ? new(put.Key, TimeSpan.FromMilliseconds(milliseconds)) : null;
    }
}
