namespace MultiDc.Grains;

/// <summary>
/// Takes a client's requests to several replicas of a datacenter in one call. The key is the datacenter, and any of its silos answers. Each
/// replica checks and serves its part as if the client had called it. Use it only if <see cref="SystemDescription.TakesBundles"/>.
/// </summary>
[Alias("MultiDc.IBundleGrain")]
internal interface IBundleGrain : IGrainWithStringKey
{
    /// <summary>Returns when all replicas have answered, or soon after the first one has. So a stuck shard holds up no other.</summary>
    [Alias("Send")]
    Task<BundleReply> SendAsync(Bundle bundle);

    /// <summary>Returns the next answers, in the same way. Ask the same silo, and at once. It throws if it does not have them.</summary>
    /// <param name="rest">The <see cref="BundleReply.Rest"/> of the last reply. It is a secret, and works once.</param>
    [Alias("Collect")]
    Task<BundleReply> CollectAsync(Guid rest);
}

/// <summary>Requests to several replicas of one datacenter. The system's own shards take no bundles.</summary>
/// <param name="Parts">At least one, and at most <see cref="MaxParts"/>.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Bundle")]
internal sealed record Bundle([property: Id(0)] BundlePart[] Parts) : ITicketedRequest
{
    /// <summary>The greatest number of parts.</summary>
    public const int MaxParts = 256;

    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(1)]
    public byte[]? Ticket { get; init; }
}

/// <summary>Either writes or reads for one replica.</summary>
/// <param name="Replica">The key of its grain.</param>
/// <param name="Writes">As for <see cref="IReplicaGrain.WriteManyAsync"/>.</param>
/// <param name="Reads">As for <see cref="IReplicaGrain.ReadManyAsync"/>.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.BundlePart")]
internal sealed record BundlePart(
    [property: Id(0)] string Replica, [property: Id(1)] WriteRequest[]? Writes, [property: Id(2)] ReadRequest[]? Reads);

/// <summary>The answers that have come since the last reply.</summary>
/// <param name="Answers">At least one, in any order.</param>
/// <param name="Rest">Names the answers that are still to come. Null if there are none.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BundleReply")]
internal sealed record BundleReply([property: Id(0)] PartAnswer[] Answers, [property: Id(1)] Guid? Rest);

/// <summary>What a replica has answered to its part of a bundle.</summary>
/// <param name="Part">The position of the part.</param>
/// <param name="Writes">The results of all writes.</param>
/// <param name="Reads">The results of the first reads. If the reply would become large, there may be none.</param>
/// <param name="Failure">Why there is no answer. The outcome of the writes is then unknown.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.PartAnswer")]
internal sealed record PartAnswer(
    [property: Id(0)] int Part, [property: Id(1)] WriteResult[]? Writes = null, [property: Id(2)] ReadResult[]? Reads = null,
    [property: Id(3)] string? Failure = null);
