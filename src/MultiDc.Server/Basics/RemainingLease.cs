namespace MultiDc.Server.Basics;

/// <summary>The remaining time of a lease by a replica's clock.</summary>
/// <param name="Lease">Which.</param>
/// <param name="RenewedAt">The log index of its last renewal.</param>
/// <param name="Remaining">The remaining time when this was sent.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RemainingLease")]
internal readonly record struct RemainingLease(
    [property: Id(0)] LeaseId Lease, [property: Id(1)] ulong RenewedAt, [property: Id(2)] TimeSpan Remaining);
