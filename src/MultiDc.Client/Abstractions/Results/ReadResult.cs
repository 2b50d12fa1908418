using System.Text.Json.Serialization;
using MultiDc.Json;

namespace MultiDc;

/// <summary>A key with its value, revisions and version.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="CreateRevision">The revision that created the key. A key that is deleted and written again has a new one.</param>
/// <param name="ModifyRevision">The revision of the last change.</param>
/// <param name="Version">How many times the key was written since it was created. 1 after the first time.</param>
/// <param name="Lease">
/// The lease to which the key is bound. The key is deleted when the lease ends. Default: no lease. A key with a time to live has one
/// that it shares with others: it tells the remaining time, but do not renew or revoke it.
/// </param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.KeyValueEntry")]
[JsonConverter(typeof(KeyValueEntryJsonConverter))]
public sealed record KeyValueEntry(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] ReadOnlyMemory<byte> Value,
    [property: Id(2)] Revision CreateRevision,
    [property: Id(3)] Revision ModifyRevision,
    [property: Id(4)] ulong Version,
    [property: Id(5)] LeaseId Lease = default)
{
    /// <summary>The entry, with the beginning of its key and value as text.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(KeyValueEntry), (nameof(Key), ResultText.Of(Key)), (nameof(Value), $"({Value.Length} bytes)"),
        (nameof(CreateRevision), CreateRevision), (nameof(ModifyRevision), ModifyRevision), (nameof(Version), Version),
        (nameof(Lease), Lease.IsNone ? null : Lease));
}

/// <summary>The outcome of a read: <see cref="ReadServed"/> or <see cref="ReadRejected"/>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.ReadResult")]
[JsonPolymorphic(
    TypeDiscriminatorPropertyName = "outcome", UnknownDerivedTypeHandling = JsonUnknownDerivedTypeHandling.FallBackToNearestAncestor)]
[JsonDerivedType(typeof(ReadServed), "served"), JsonDerivedType(typeof(ReadRejected), "rejected")]
public abstract record ReadResult;

/// <summary>
/// The read was served. The entry is the state at one moment. For a linearizable read, this moment is between the request and the result.
/// </summary>
/// <param name="Entry">The entry. Null if the key is absent.</param>
/// <param name="Revision">The revision of the shard at which the entry was read.</param>
/// <param name="Staleness">
/// The greatest possible age of the state. Zero for a linearizable read. Null if it is not known, which happens only with
/// <see cref="ReadLevel.Local"/>.
/// </param>
/// <param name="Datacenter">The datacenter whose replica served the read.</param>
/// <param name="Level">What the result promises: at least what was requested.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.ReadServed")]
public sealed record ReadServed(
    [property: Id(0)] KeyValueEntry? Entry,
    [property: Id(1), JsonConverter(typeof(RevisionJsonConverter))] Revision Revision = default,
    [property: Id(2)] TimeSpan? Staleness = null,
    [property: Id(3), JsonConverter(typeof(DatacenterJsonConverter))] DatacenterId Datacenter = default,
    [property: Id(4), JsonConverter(typeof(JsonStringEnumConverter<ReadLevelKind>))] ReadLevelKind Level = ReadLevelKind.Local)
    : ReadResult;

/// <summary>No replica could serve the read as fresh as requested. Staler values are never returned instead.</summary>
/// <param name="Reason">Why.</param>
/// <param name="Detail">Why, in a sentence for people.</param>
/// <param name="Leader">With <see cref="RejectionReason.NotLeader"/>: where the leader was last seen, if known.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReadRejected")]
public sealed record ReadRejected(
    [property: Id(0), JsonConverter(typeof(JsonStringEnumConverter<RejectionReason>))] RejectionReason Reason,
    [property: Id(1)] string Detail, [property: Id(2), JsonIgnore] DatacenterId? Leader = null)
    : ReadResult
{
    /// <summary>
    /// With <see cref="RejectionReason.Overloaded"/>: wait this long, or a little longer, before you try again. An immediate retry only
    /// adds to the load. Null if not known.
    /// </summary>
    [Id(3)]
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>The number of the leading replica in <see cref="Leader"/>. 0: the first.</summary>
    [Id(6), JsonIgnore]
    public int LeaderOrdinal { get; init; }

    /// <inheritdoc cref="Rejected.MustWait"/>
    [Id(7)]
    internal bool MustWait { get; init; }

    /// <summary>Where the leader was last seen, if known.</summary>
    [JsonIgnore]
    public ReplicaPlace? LeaderPlace => Leader is { } leader ? new(leader, Math.Max(1, LeaderOrdinal)) : null;

    /// <summary>The rejection, without the members that are null.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(ReadRejected), (nameof(Reason), Reason), (nameof(Detail), Detail), (nameof(Leader), LeaderPlace),
        (nameof(RetryAfter), RetryAfter));

    /// <summary>A rejection with the place where the leader was last seen, if known.</summary>
    public static ReadRejected By(RejectionReason reason, string detail, ReplicaPlace? leader) =>
        new(reason, detail, leader?.Datacenter) { LeaderOrdinal = leader is { IsFirst: false } place ? place.Ordinal : 0 };
}
