namespace MultiDc.Client;

/// <summary>Options for <see cref="MultiDcKeyspace.ReadSnapshotAsync"/>.</summary>
public sealed record SnapshotOptions
{
    /// <summary>
    /// The most memory that the entries may use. Each counts with its key, its value and 128 bytes of overhead.
    /// A larger snapshot is rejected with <see cref="RejectionReason.LimitReached"/>. Default: 64 MiB.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public long MaxBytes
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value, nameof(MaxBytes));
            field = value;
        }
    } = 64 << 20;

    /// <summary>
    /// False if the entries need not have existed at one instant, as when you load a cache and then watch it. They still contain whole
    /// transactions and every write that was acknowledged before the call. Such a call succeeds however busy the keys are, and pauses no
    /// writes. Default: true.
    /// </summary>
    public bool RequireOneInstant { get; init; } = true;

    /// <summary>
    /// True if the call may briefly pause the keyspace's writes when the keys keep changing. The pause also delays writes outside the
    /// prefix, so it requires the <c>write</c> permission on the whole keyspace. Default: false, and such a call is rejected with
    /// <see cref="RejectionReason.Overloaded"/>.
    /// </summary>
    public bool MayPauseWrites { get; init; }
}
