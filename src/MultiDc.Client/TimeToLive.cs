using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>
/// A time after which a key is deleted. It counts from the call that sets the key. The key is never deleted early, and usually at most a
/// hundredth of the time late. It can be deleted later if the shard has no leader, or if its replicas restart.
/// </summary>
/// <param name="Length">The time, <see cref="MinLength"/> to <see cref="MaxLength"/>.</param>
/// <remarks>This is a type of its own, so that it cannot be confused with the time limit of a call.</remarks>
public readonly record struct TimeToLive(TimeSpan Length)
{
    /// <summary>The shortest time: a second.</summary>
    public static readonly TimeSpan MinLength = LeaseLimits.MinTtl;

    /// <summary>The longest time: 366 days.</summary>
    public static readonly TimeSpan MaxLength = KeyExpiry.MaxLength;

    internal string? DescribeProblem() =>
        Length < MinLength || Length > MaxLength
            ? $"the time to live of a key must be between {MinLength} and {MaxLength}, not {Length}"
            : null;
}
