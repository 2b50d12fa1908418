using System.Text.Json.Serialization;
using MultiDc.Json;

namespace MultiDc;

/// <summary>
/// The outcome of a write is always one of three: <see cref="Applied"/>, <see cref="Rejected"/> or <see cref="Unknown"/>. An unknown
/// outcome is never reported as one of the other two.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.WriteResult")]
[JsonPolymorphic(
    TypeDiscriminatorPropertyName = "outcome", UnknownDerivedTypeHandling = JsonUnknownDerivedTypeHandling.FallBackToNearestAncestor)]
[JsonDerivedType(typeof(Applied), "applied"), JsonDerivedType(typeof(AppliedNumber), "appliedNumber")]
[JsonDerivedType(typeof(AppliedBatch), "appliedBatch"), JsonDerivedType(typeof(AppliedKeepAlive), "appliedKeepAlive")]
[JsonDerivedType(typeof(Rejected), "rejected"), JsonDerivedType(typeof(Unknown), "unknown")]
public abstract record WriteResult;

/// <summary>
/// The write happened once, and is durable in a majority of the shard's replicas. Some operations return more: <see cref="AppliedNumber"/>
/// or <see cref="AppliedBatch"/>.
/// </summary>
/// <param name="Revision">The revision it made.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.Applied")]
public record Applied([property: Id(0), JsonConverter(typeof(RevisionJsonConverter))] Revision Revision) : WriteResult;

/// <summary>The write did not happen and never will.</summary>
/// <param name="Reason">Why.</param>
/// <param name="Detail">Why, in a sentence for people.</param>
/// <param name="Leader">With <see cref="RejectionReason.NotLeader"/>: where the leader was last seen, if known.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Rejected")]
public sealed record Rejected(
    [property: Id(0), JsonConverter(typeof(JsonStringEnumConverter<RejectionReason>))] RejectionReason Reason,
    [property: Id(1)] string Detail, [property: Id(2), JsonIgnore] DatacenterId? Leader = null)
    : WriteResult
{
    /// <summary>
    /// The revision of the shard at which its state rejected the write, as with <see cref="RejectionReason.PreconditionFailed"/>. Null if
    /// the write did not reach the state.
    /// </summary>
    [Id(3), JsonConverter(typeof(RevisionJsonConverter))]
    public Revision? Revision { get; init; }

    /// <summary>
    /// With <see cref="RejectionReason.Overloaded"/>, or too many open transactions: wait this long, or a little longer, before you try
    /// again. An immediate retry only adds to the load. Null if not known.
    /// </summary>
    [Id(4)]
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>The number of the leading replica in <see cref="Leader"/>. 0: the first.</summary>
    [Id(6), JsonIgnore]
    public int LeaderOrdinal { get; init; }

    /// <summary>True if the request has to wait, which would delay others in a shared call. The router sends it again, alone.</summary>
    [Id(7)]
    internal bool MustWait { get; init; }

    /// <summary>Where the leader was last seen, if known.</summary>
    [JsonIgnore]
    public ReplicaPlace? LeaderPlace => Leader is { } leader ? new(leader, Math.Max(1, LeaderOrdinal)) : null;

    /// <summary>The rejection, without the members that are null.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(Rejected), (nameof(Reason), Reason), (nameof(Detail), Detail), (nameof(Leader), LeaderPlace),
        (nameof(Revision), Revision), (nameof(RetryAfter), RetryAfter));

    /// <summary>A rejection with the place where the leader was last seen, if known.</summary>
    public static Rejected By(RejectionReason reason, string detail, ReplicaPlace? leader) =>
        new(reason, detail, leader?.Datacenter) { LeaderOrdinal = leader is { IsFirst: false } place ? place.Ordinal : 0 };
}

/// <summary>
/// The write may have happened, may still happen, or may never happen. Neither waiting nor a read settles it. A write that is conditional
/// on the key's revision is settled by the next write of that key. If it expects an absent key, the key must not be deleted afterwards.
/// </summary>
/// <param name="Detail">What went wrong, in a sentence for people.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Unknown")]
public sealed record Unknown([property: Id(0)] string Detail) : WriteResult;
