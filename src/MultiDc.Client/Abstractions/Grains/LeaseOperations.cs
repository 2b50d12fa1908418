using System.Collections.Immutable;

namespace MultiDc.Grains;

/// <summary>The limits of leases.</summary>
public static class LeaseLimits
{
    /// <summary>The shortest time to live: one second.</summary>
    public static readonly TimeSpan MinTtl = TimeSpan.FromSeconds(1);

    /// <summary>The longest time to live: one day.</summary>
    public static readonly TimeSpan MaxTtl = TimeSpan.FromDays(1);

    /// <summary>
    /// The maximum number of leases in a shard. Further ones are rejected as <see cref="RejectionReason.LimitReached"/>. Part of the
    /// replicated contract.
    /// </summary>
    public const int MaxLeasesOfShard = 16_384;

    /// <summary>
    /// The greatest number of keys bound to a lease. They are all deleted in one log entry. Part of the replicated contract.
    /// </summary>
    public const int MaxKeysOfLease = 1024;

    /// <summary>The maximum number of leases that one call can renew.</summary>
    public const int MaxLeasesOfCall = 1024;
}

/// <summary>
/// Grants a lease, which lasts only as long as it is renewed. The log entry that ends the lease also deletes the keys that are bound to it
/// (<see cref="PutOperation.Lease"/>). Returns <see cref="Applied"/>; its revision is the <see cref="LeaseId"/>.
/// </summary>
/// <remarks>
/// The shard's leader decides when a lease expires, and logs it: when <paramref name="Ttl"/> has passed since it applied the last renewal,
/// by its own monotonic clock. A lease never expires early. It can expire late if the leader changes. The delay is usually the time that a
/// message takes, and less than a heartbeat: followers start their clocks when they hear that the renewal is committed, and a new leader
/// asks the other replicas for their clocks. If the old leader was lost before any follower heard of the renewal, the election adds to the
/// delay. If all remaining replicas have restarted since the renewal, the delay can be the whole time to live.
/// </remarks>
/// <param name="Key">Any key of the shard that is to grant the lease.</param>
/// <param name="Ttl">
/// The time to live without a renewal, in whole milliseconds: <see cref="LeaseLimits.MinTtl"/> to <see cref="LeaseLimits.MaxTtl"/>.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.GrantLeaseOperation")]
public sealed record GrantLeaseOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] TimeSpan Ttl) : WriteOperation(Key)
{
    /// <summary>Whose lease it will be. The leader fills it in for the log. It does not travel, so no caller can choose it.</summary>
    [field: NonSerialized]
    internal LeaseOwner? Owner { get; init; }
}

/// <summary>Who has asked for a lease.</summary>
/// <param name="Name">The user.</param>
/// <param name="IsLimited">True if he may have only a share of the shard's leases.</param>
internal sealed record LeaseOwner(string Name, bool IsLimited);

/// <summary>
/// Renews any number of leases of one shard in one log entry. Returns <see cref="AppliedKeepAlive"/>, which names those that no longer
/// exist.
/// </summary>
/// <param name="Key">Any key of the shard.</param>
/// <param name="Leases">The leases, at most <see cref="LeaseLimits.MaxLeasesOfCall"/>.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.KeepAliveOperation")]
public sealed record KeepAliveOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] ImmutableArray<LeaseId> Leases) : WriteOperation(Key);

/// <summary>
/// Ends a lease and deletes the keys bound to it. Rejected as <see cref="RejectionReason.LeaseNotFound"/> if the lease does not exist.
/// </summary>
/// <param name="Key">Any key of the shard.</param>
/// <param name="Lease">The lease.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RevokeLeaseOperation")]
public sealed record RevokeLeaseOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] LeaseId Lease) : WriteOperation(Key);

/// <summary>
/// Raises a guard to the revision of its batch, and returns that revision. From then on the shard rejects writes of all earlier holders.
/// Locks are acquired with it. Allowed only in a <see cref="BatchOperation"/>.
/// </summary>
/// <param name="Key">Any key of the batch's shard. The key itself does not change.</param>
/// <param name="Name">The guard's name.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.FenceOperation")]
public sealed record FenceOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] string Name) : WriteOperation(Key);
