using MultiDc.Grains;

namespace MultiDc;

/// <summary>
/// The time to live of a key, in the place of a lease's id. A write carries a length, and the shard stores a deadline on its own clock. No
/// log index is that large. A stored command without the shard's clock finds no such lease.
/// </summary>
/// <remarks>The bits are on the wire, in the log and in the state. The lower 60 are milliseconds.</remarks>
internal static class KeyExpiry
{
    /// <summary>The longest time to live. Part of the replicated contract.</summary>
    public static readonly TimeSpan MaxLength = TimeSpan.FromDays(366);

    private const int KindShift = 60;
    private const ulong MillisecondsMask = (1UL << KindShift) - 1;
    private const ulong LengthKind = 2;
    private const ulong LengthIfAbsentKind = 3;
    private const ulong DeadlineKind = 4;

    /// <summary>For a put: the key ends after this time.</summary>
    /// <param name="length">The time.</param>
    /// <param name="onlyIfAbsent">True if the put does nothing to a key that exists. That is how a counter gets its time.</param>
    public static LeaseId OfLength(TimeSpan length, bool onlyIfAbsent = false) =>
        new(((onlyIfAbsent ? LengthIfAbsentKind : LengthKind) << KindShift) | (ulong)Math.Ceiling(length.TotalMilliseconds));

    /// <summary>For an entry: the key ends when the shard's clock shows this time. Later deadlines have greater ids.</summary>
    public static LeaseId OfDeadline(ulong milliseconds) => new((DeadlineKind << KindShift) | milliseconds);

    public static bool IsLength(LeaseId lease) => lease.Value >> KindShift is LengthKind or LengthIfAbsentKind;

    public static bool IsOnlyIfAbsent(LeaseId lease) => lease.Value >> KindShift == LengthIfAbsentKind;

    public static bool IsDeadline(LeaseId lease) => lease.Value >> KindShift == DeadlineKind;

    public static bool IsTime(LeaseId lease) => IsLength(lease) || IsDeadline(lease);

    public static ulong MillisecondsOf(LeaseId lease) => lease.Value & MillisecondsMask;

    /// <summary>True if the operation may bind a key to a length or a deadline. It must be well formed.</summary>
    public static bool IsUsedBy(WriteOperation operation) => operation switch
    {
        PutOperation put => IsTime(put.Lease),
        PatchOperation patch => IsTime(patch.Lease),
        BatchOperation batch => batch.Then.Any(IsUsedBy) || batch.Else.Any(IsUsedBy),
        _ => false,
    };
}
