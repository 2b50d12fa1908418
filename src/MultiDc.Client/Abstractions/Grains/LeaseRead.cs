namespace MultiDc.Grains;

/// <summary>A request to read a lease.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Timeout">The time limit for the replica.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LeaseReadRequest")]
internal sealed record LeaseReadRequest([property: Id(0)] LeaseId Lease, [property: Id(1)] TimeSpan Timeout) : ITicketedRequest
{
    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(2)]
    public byte[]? Ticket { get; init; }
}

/// <summary>The lease, or why it could not be read.</summary>
/// <param name="Lease">The lease. Null if it does not exist, has ended, or could not be read.</param>
/// <param name="Rejection">Why the read was not served. Null if it was.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LeaseReply")]
public sealed record LeaseReply([property: Id(0)] LeaseStatus? Lease, [property: Id(1)] ReadRejected? Rejection)
{
    /// <summary>The revision of the shard at which the lease was read. 0 if the read was not served.</summary>
    [Id(2)]
    public Revision Revision { get; init; }
}

/// <summary>A lease at one moment, as its shard's leader saw it.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Ttl">The time to live after each renewal.</param>
/// <param name="Remaining">The remaining time by the leader's clock. Zero while the end of the lease is being logged.</param>
/// <param name="Keys">The keys bound to it.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LeaseStatus")]
public sealed record LeaseStatus(
    [property: Id(0)] LeaseId Lease, [property: Id(1)] TimeSpan Ttl, [property: Id(2)] TimeSpan Remaining,
    [property: Id(3)] IReadOnlyList<ReadOnlyMemory<byte>> Keys)
{
    /// <summary>The user to whom it was granted, for silos. Null if it has no owner.</summary>
    [Id(4)]
    internal string? Owner { get; init; }
}
