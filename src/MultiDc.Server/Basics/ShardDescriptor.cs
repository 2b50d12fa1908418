using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Basics;

/// <summary>
/// What a replica must know about its shard before it can be founded or opened. It is saved in the replica's store, so that opening needs
/// nobody else. Format 2 adds <c>witnesses</c>, format 3 ranges of keys instead of hashes, format 4 <c>replicas</c>, format 5
/// <c>firstIndex</c>. A descriptor is written in the lowest format that can hold it.
/// </summary>
/// <param name="Range">The keys of the shard.</param>
/// <param name="Datacenters">The datacenters of its founding replicas.</param>
/// <param name="Witnesses">The datacenters whose replicas hold no data.</param>
internal sealed record ShardDescriptor(KeyRange Range, ImmutableArray<DatacenterId> Datacenters, ImmutableArray<DatacenterId> Witnesses)
{
    private const int Format = 6;
    private const int FormatWithoutSplits = 5;
    private const int FormatWithoutFirstIndex = 4;
    private const int FormatWithoutReplicas = 3;
    private const int FormatWithoutKeys = 2;
    private const int FormatWithoutWitnesses = 1;

    /// <summary>The number of founding replicas in each datacenter, in their order. Empty: one in each.</summary>
    public ImmutableArray<int> Replicas { get; init; } = [];

    /// <summary>See <see cref="KeyspaceDescriptor.FirstIndex"/>.</summary>
    public ulong FirstIndex { get; init; }

    /// <summary>True if a split has made it. Only such a shard has format 6.</summary>
    public bool IsChild { get; init; }

    /// <summary>
    /// False while the shards of the keyspace get other replicas: each shard has a group already, which a new replica joins. Not saved.
    /// </summary>
    public bool MayBeFounded { get; init; } = true;

    /// <summary>False if the register of homes alone decides which store founds a replica. Not saved.</summary>
    public bool NeedsIntroductions { get; init; } = true;

    /// <summary>The places of the founding replicas.</summary>
    public ImmutableArray<ReplicaPlace> Places => ReplicaPlace.In(Datacenters, Replicas);

    /// <summary>The replicas as they were founded.</summary>
    public GroupMembers Members => new(Places, Witnesses);

    /// <summary>The number of founding replicas in a datacenter.</summary>
    public int ReplicasIn(DatacenterId datacenter) => Places.Count(place => place.Datacenter == datacenter);

    public byte[] Serialize() => JsonSerializer.SerializeToUtf8Bytes(
        new Stored(
            IsChild ? Format
                : FirstIndex > 0 ? FormatWithoutSplits
                : !Replicas.IsEmpty ? FormatWithoutFirstIndex
                : Range.Hashes is null ? FormatWithoutReplicas : Witnesses.IsEmpty ? FormatWithoutWitnesses : FormatWithoutKeys,
            Range.Hashes?.First,
            Range.Hashes?.Last,
            [.. Datacenters.Select(static d => d.Value)],
            Witnesses.IsEmpty ? null : [.. Witnesses.Select(static d => d.Value)],
            Range.Hashes is null ? Range.From.ToArray() : null,
            Range.Before?.ToArray(),
            Replicas.IsEmpty ? null : [.. Replicas],
            FirstIndex == 0 ? null : FirstIndex),
        StoredShardJson.Default.Stored);

    /// <summary>
    /// Describes how the shard's witnesses differ from this silo's configuration. Null if they do not. A witness cannot become a full
    /// replica, because it has no data. A full replica cannot become a witness, because others rely on its data.
    /// </summary>
    public string? DescribeOtherWitnesses(IDatacenterLinks links)
    {
        var changed = Datacenters.Where(d => links.Datacenters.Contains(d) && Witnesses.Contains(d) != links.Witnesses.Contains(d)).ToArray();
        return changed.Length == 0 ? null : DescribeOtherWitnesses("its shard has", Witnesses, links.Witnesses);
    }

    /// <summary>Describes the difference between two sets of witnesses.</summary>
    /// <param name="who">The beginning of the sentence, such as <c>its shard has</c>.</param>
    /// <param name="others">The other witnesses.</param>
    /// <param name="configured">The witnesses in this silo's configuration.</param>
    public static string DescribeOtherWitnesses(string who, ImmutableArray<DatacenterId> others, ImmutableArray<DatacenterId> configured)
    {
        return $"{who} {Words(others)}, but this silo is configured with {Words(configured)}. "
            + "Witnesses cannot be changed later. Correct Witness in MultiDc:Datacenters";

        static string Words(ImmutableArray<DatacenterId> witnesses) =>
            witnesses.IsDefaultOrEmpty ? "no witness" : $"{string.Join(", ", witnesses)} as {(witnesses.Length == 1 ? "witness" : "witnesses")}";
    }

    /// <exception cref="FormatException">The bytes are not a descriptor, or have a later format.</exception>
    public static ShardDescriptor Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredShardJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("the stored shard descriptor is not readable", exception);
        }

        if (stored is not { Format: >= FormatWithoutWitnesses and <= Format })
        {
            throw new FormatException($"a shard descriptor of format {stored?.Format}; this version reads {FormatWithoutWitnesses} to {Format}");
        }

        if (stored.Datacenters.IsDefaultOrEmpty || stored.Datacenters.Contains(null!))
        {
            throw new FormatException("the stored shard descriptor names no datacenters");
        }

        // If they were ignored, they would become full replicas.
        var witnesses = stored.Witnesses ?? [];
        if ((stored.Format < FormatWithoutReplicas && (stored.Format == FormatWithoutKeys) != (witnesses.Length > 0)) || !witnesses.All(w => stored.Datacenters.Contains(w)))
        {
            throw new FormatException("the stored shard descriptor names no witnesses where its format has some, or others than its datacenters");
        }

        // If they were ignored, this would be another group.
        if ((stored.Format < FormatWithoutSplits && (stored.Format == FormatWithoutFirstIndex) != (stored.Replicas is not null))
            || (stored.Replicas is { } counts && (counts.Length != stored.Datacenters.Length || !counts.All(static count => count is > 0 and <= ReplicaPlace.MaxPerDatacenter))))
        {
            throw new FormatException("the stored shard descriptor does not say how many replicas its datacenters have where its format does, or the other way round");
        }

        if ((stored.Format >= FormatWithoutSplits) != (stored.FirstIndex > 0))
        {
            throw new FormatException("the stored shard descriptor has no first index where its format has one, or the other way round");
        }

        return new(RangeOf(stored), Ids(stored.Datacenters), Ids(witnesses))
        {
            Replicas = [.. stored.Replicas ?? []],
            FirstIndex = stored.FirstIndex ?? 0,
            IsChild = stored.Format == Format,
        };

        static ImmutableArray<DatacenterId> Ids(IEnumerable<string> names) => [.. names.Select(static name => new DatacenterId(name))];
    }

    private static KeyRange RangeOf(Stored stored) => stored switch
    {
        { Format: not FormatWithoutReplicas, FromKey: null, BeforeKey: null, FirstHash: not null } or { Format: < FormatWithoutReplicas, FromKey: null, BeforeKey: null } => new HashRange(stored.FirstHash.GetValueOrDefault(), stored.LastHash.GetValueOrDefault()),
        { Format: >= FormatWithoutReplicas, FirstHash: null, LastHash: null, FromKey: { } from } when stored.BeforeKey is not { } before || from.AsSpan().SequenceCompareTo(before) < 0 =>
            KeyRange.OfKeys(from, stored.BeforeKey is { } end ? (ReadOnlyMemory<byte>?)end : null),
        _ => throw new FormatException("the stored shard descriptor has no range of keys, or one that its format does not have"),
    };

    internal sealed record Stored(
        int Format, ulong? FirstHash, ulong? LastHash, ImmutableArray<string> Datacenters, string[]? Witnesses = null, byte[]? FromKey = null, byte[]? BeforeKey = null, int[]? Replicas = null,
        ulong? FirstIndex = null);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ShardDescriptor.Stored))]
internal sealed partial class StoredShardJson : JsonSerializerContext;
