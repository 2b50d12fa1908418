using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Ring;

/// <summary>The stored form of the ring: JSON with a format number.</summary>
/// <remarks>
/// Format 2 adds <c>witnesses</c> to keyspaces. Format 3 adds partitioning and policies. Format 4 adds the last drop, incarnations,
/// <c>maxShardBytes</c> and <c>replicas</c>. Format 5 adds <c>replicasAfter</c>, <c>replicasChange</c>, <c>ringShard</c> and
/// <c>datacenters</c>. Format 6 adds <c>dropped</c>, because a silo that ignored it would erase these keyspaces. Format 7 adds
/// <c>firstIndex</c> and <c>droppedFirstIndex</c>, because a silo that ignored them would found replicas with another log. Format 8 adds
/// <c>acceptorGeneration</c>, which marks a keyspace of registers, and <c>nextAcceptors</c>. Format 9 adds <c>transactions</c>.
/// Format 10 adds <c>split</c> and <c>ancestors</c>, and is the only one that is written. Members can have a <c>protocol</c> in any format,
/// keyspaces a <c>leaderPolicy</c>, <c>followerCommits</c>, <c>purpose</c> and <c>restore</c>, and the ring a <c>founding</c> and
/// <c>replaced</c>.
/// </remarks>
public static class RingSnapshotJson
{
    /// <summary>The format that this version writes, and the highest that it reads.</summary>
    public const int Format = 10;

    private const string Silo = "silo";
    private const string Datacenter = "datacenter";
    private const int FormatWithoutSplits = 9;
    private const int FormatWithoutTransactions = 8;
    private const int FormatWithoutRegisters = 7;
    private const int FormatWithoutFirstIndexes = 6;
    private const int FormatWithoutDroppedKeyspaces = 5;
    private const int FormatWithoutChangingReplicas = 4;
    private const int FormatWithoutDropsQuotasAndReplicas = 3;
    private const int FormatWithoutPolicies = 2;
    private const int FormatWithoutWitnesses = 1;

    /// <summary>Converts a snapshot to bytes.</summary>
    public static byte[] Serialize(RingSnapshot snapshot) => JsonSerializer.SerializeToUtf8Bytes(
        new Stored(
            Format,
            snapshot.Version.Value,
            [.. snapshot.Members.Select(static m => new StoredMember(
                m.Silo, m.Datacenter.Value, m.Weight, m.Protocol == 0 ? null : m.Protocol))],
            [.. snapshot.Keyspaces.Select(ToStored)],
            snapshot.LastDrop.Value == 0 ? null : snapshot.LastDrop.Value,
            snapshot.RingShard is { } own ? ToStored(own) : null,
            snapshot.AddedDatacenters.IsEmpty ? null : [.. snapshot.AddedDatacenters.Select(static d => new StoredDatacenter(
                d.Name.Value, [.. d.Gateways], d.OrleansClusterId, d.OrleansServiceId))],
            snapshot.DroppedKeyspaces.IsEmpty ? null : [.. snapshot.DroppedKeyspaces.Select(static d => new StoredDrop(
                ToStored(d.Keyspace), d.DroppedIn.Value, d.DroppedAt.ToUnixTimeSeconds(), d.HoursLeft))],
            snapshot.DroppedFirstIndex == 0 ? null : snapshot.DroppedFirstIndex,
            snapshot.Founding == 0 ? null : snapshot.Founding,
            snapshot.ReplacedDatacenters.IsEmpty ? null : [.. snapshot.ReplacedDatacenters.Select(static d => new StoredReplacement(
                d.Name.Value, d.Successor.Value))]),
        StoredJson.Default.Stored);

    /// <summary>Reads a snapshot.</summary>
    /// <exception cref="FormatException">The bytes are not a ring, or have a later format.</exception>
    public static RingSnapshot Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("the stored ring is not readable", exception);
        }

        if (stored is not { Format: >= FormatWithoutWitnesses and <= Format })
        {
            throw new FormatException($"the stored ring has format {stored?.Format}; this version reads {FormatWithoutWitnesses} to {Format}");
        }

        if (!IsComplete(stored))
        {
            throw new FormatException("the stored ring lacks a name, a weight or a list, or has what its format does not");
        }

        return new(
            new(stored.Version),
            [.. stored.Members.Select(static m => new RingMember(m.Silo, new(m.Datacenter), m.Weight) { Protocol = m.Protocol ?? 0 })],
            [.. stored.Keyspaces.Select(FromStored)])
        {
            LastDrop = new(stored.LastDrop ?? 0),
            DroppedFirstIndex = stored.DroppedFirstIndex ?? 0,
            Founding = stored.Founding ?? 0,
            ReplacedDatacenters = [.. (stored.Replaced ?? []).Select(static d => new ReplacedDatacenter(new(d.Name), new(d.Successor)))],
            RingShard = stored.RingShard is { } own ? FromStored(own) : null,
            AddedDatacenters = [.. (stored.Datacenters ?? []).Select(static d => new RingDatacenter(
                new(d.Name), [.. d.Gateways], d.OrleansClusterId, d.OrleansServiceId))],
            DroppedKeyspaces = [.. (stored.Dropped ?? []).Select(static d => new DroppedKeyspace(
                FromStored(d.Keyspace), new(d.DroppedIn), DateTimeOffset.FromUnixTimeSeconds(d.DroppedAt), d.HoursLeft))],
        };
    }

    /// <summary>True if the bytes are a ring of a later format than this version reads. Such a ring is not damaged.</summary>
    public static bool IsOfLaterFormat(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes);
            return document.RootElement.ValueKind == JsonValueKind.Object && document.RootElement.TryGetProperty("format", out var format)
                && format.ValueKind == JsonValueKind.Number && format.TryGetInt32(out var number) && number > Format;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static StoredKeyspace ToStored(KeyspaceDescriptor k) => new StoredKeyspace(
            k.Name, k.ShardCount, [.. k.Datacenters.Select(static d => d.Value)], k.Witnesses.IsDefaultOrEmpty ? null : [.. k.Witnesses.Select(static d => d.Value)],
            k.Partitioning == Partitioning.Hash ? null : [.. k.SplitPoints.IsDefault ? [] : k.SplitPoints.Select(static split => split.ToArray())],
            k.PreferredLeaders.IsDefaultOrEmpty ? null : [.. k.PreferredLeaders.Select(static d => d.Value)],
            k.ReadDefault?.ToString(),
            k.MaxValueBytes,
            k.Survives switch { SurvivalGoal.Silo => Silo, SurvivalGoal.Datacenter => Datacenter, _ => null },
            k.Incarnation == 0 ? null : k.Incarnation,
            k.MaxShardBytes,
            k.HasOneReplicaEach ? null : [.. k.Replicas],
            k.IsChangingReplicas ? [.. k.ReplicasAfter] : null,
            k.IsChangingReplicas ? k.ReplicasChange : null,
            k.FirstIndex == 0 ? null : k.FirstIndex,
            k.HasRegisters ? k.AcceptorGeneration : null,
            k.NextAcceptors is { } next ? new(next.Generation, [.. next.Datacenters.Select(static d => d.Value)]) : null,
            k.HasTransactions ? true : null,
            LeaderPolicies.NameOf(k.LeaderPolicy),
            k.SplitAtBytes,
            k.Split,
            k.Ancestors.IsEmpty ? null : [.. k.Ancestors],
            k.WasSplit ? true : null,
            k.HasFollowerCommits ? true : null,
            KeyspacePurposes.NameOf(k.Purpose),
            k.Restore);

    private static KeyspaceDescriptor FromStored(StoredKeyspace k) => new KeyspaceDescriptor(
        k.Name, k.ShardCount, [.. k.Datacenters.Select(static d => new DatacenterId(d))], [.. (k.Witnesses ?? []).Select(static d => new DatacenterId(d))])
    {
        Partitioning = k.SplitPoints is null ? Partitioning.Hash : Partitioning.Range,
        SplitPoints = [.. (k.SplitPoints ?? []).Select(static split => (ReadOnlyMemory<byte>)split)],
        PreferredLeaders = [.. (k.PreferredLeaders ?? []).Select(static d => new DatacenterId(d))],
        ReadDefault = ReadDefault.TryParse(k.ReadDefault, out var level) ? level : null,
        LeaderPolicy = LeaderPolicies.Find(k.LeaderPolicy),
        MaxValueBytes = k.MaxValueBytes,
        Survives = k.Survives switch { Silo => SurvivalGoal.Silo, Datacenter => SurvivalGoal.Datacenter, _ => null },
        Incarnation = k.Incarnation ?? 0,
        MaxShardBytes = k.MaxShardBytes,
        Replicas = [.. k.Replicas ?? []],
        ReplicasAfter = [.. k.ReplicasAfter ?? []],
        ReplicasChange = k.ReplicasChange ?? 0,
        FirstIndex = k.FirstIndex ?? 0,
        SplitAtBytes = k.SplitAtBytes,
        Split = k.Split,
        WasSplit = k.WasSplit == true,
        Ancestors = [.. k.Ancestors ?? []],
        HasTransactions = k.Transactions ?? false,
        HasFollowerCommits = k.FollowerCommits ?? false,
        Purpose = KeyspacePurposes.Find(k.Purpose),
        Restore = k.Restore,
        HasRegisters = k.AcceptorGeneration is not null,
        AcceptorGeneration = k.AcceptorGeneration ?? 0,
        NextAcceptors = k.NextAcceptors is { } next
            ? new(next.Generation, [.. next.Datacenters.Select(static d => new DatacenterId(d))]) : null,
    };

    // The serializer sets null or zero for fields that the text does not have.
    private static bool IsComplete(Stored stored) => (stored.LastDrop is null || (stored.Format >= FormatWithoutChangingReplicas && stored.LastDrop > 0 && stored.LastDrop <= stored.Version))
        && !stored.Members.IsDefault && stored.Members.All(static m => m is { Silo: not null, Datacenter: not null, Weight: > 0 })
        && (stored.Datacenters is null || (stored.Format >= FormatWithoutDroppedKeyspaces && AreComplete(stored.Datacenters)))
        && (stored.Dropped is null ? stored.Format != FormatWithoutFirstIndexes
            : stored.Format >= FormatWithoutFirstIndexes && AreComplete(stored.Dropped, stored.LastDrop ?? 0))
        && (stored.Replaced ?? []).All(static d => d is { Name: not null, Successor: not null })
        && (stored.DroppedFirstIndex is null || stored.Format > FormatWithoutFirstIndexes)
        && !stored.Keyspaces.IsDefault && (stored.RingShard is not null
            ? stored is { Format: >= FormatWithoutDroppedKeyspaces, RingShard: { ShardCount: 1, SplitPoints: null } own }
                && own.Name == ShardId.Ring.Keyspace
            : stored.Format != FormatWithoutDroppedKeyspaces || stored.Datacenters is not null
                || stored.Keyspaces.Any(static k => k?.ReplicasAfter is not null))
        && stored.Keyspaces.Concat(stored.RingShard is { } last ? [last] : []).Concat((stored.Dropped ?? []).Select(static d => d.Keyspace))
            .All(k => k is { Name: not null, ShardCount: > 0, Datacenters.IsDefaultOrEmpty: false } && !k.Datacenters.Contains(null!)
            && (stored.Format >= FormatWithoutPolicies || k.Witnesses is null) && (k.Witnesses ?? []).All(w => k.Datacenters.Contains(w))
            && (stored.Format >= FormatWithoutChangingReplicas || k is { Incarnation: null, MaxShardBytes: null, Replicas: null }) && (k.MaxShardBytes is null or > 0)
            && (k.Incarnation is null || (k.Incarnation > 0 && stored.LastDrop is not null && k.Incarnation <= stored.Version))
            && (stored.Format >= FormatWithoutDropsQuotasAndReplicas || k is { SplitPoints: null, PreferredLeaders: null, ReadDefault: null, MaxValueBytes: null, Survives: null })
            && (k.Replicas is null || (k.Replicas.Length == k.Datacenters.Length && k.Replicas.All(static count => count is > 0 and <= ReplicaPlace.MaxPerDatacenter)))
            && (k.ReplicasAfter is null) == (k.ReplicasChange is null or 0) && (k.ReplicasAfter is null || (stored.Format >= FormatWithoutDroppedKeyspaces && k.ReplicasAfter.Length == k.Datacenters.Length
                && k.ReplicasAfter.Zip(k.Replicas ?? [.. k.Datacenters.Select(static _ => 1)]).All(static at => at.First >= 0 && at.First <= at.Second)))
            && (k.SplitPoints is null || (k.SplitPoints.Length == k.ShardCount - 1 && k.SplitPoints.All(static split => split is { Length: > 0 })
                && k.SplitPoints.Zip(k.SplitPoints.Skip(1)).All(static pair => pair.First.AsSpan().SequenceCompareTo(pair.Second) < 0)))
            && (k.PreferredLeaders ?? []).All(leader => k.Datacenters.Contains(leader))
            && (k.ReadDefault is null || ReadDefault.TryParse(k.ReadDefault, out _))
            && (k.FirstIndex is null || stored.Format > FormatWithoutFirstIndexes)
            && (k is { AcceptorGeneration: null, NextAcceptors: null } || AreAcceptorsComplete(k, stored))
            && (k.Transactions is null || (stored.Format > FormatWithoutTransactions && k.AcceptorGeneration is null))
            && (k is { Split: null, Ancestors: null } || (stored.Format > FormatWithoutSplits && IsSplitComplete(k)))
            && (k.Survives is null or Silo or Datacenter));

    private static bool IsSplitComplete(StoredKeyspace k) => k.Split is not { } split
        || (split is { ShardCount: > 0, SplitPoints.IsDefault: false } && Enum.IsDefined(split.Phase)
            && split.SplitPoints.Length == (k.SplitPoints is null ? 0 : split.ShardCount - 1)
            && (split.Phase < SplitPhase.Switched || k.Ancestors is [_, ..]));

    private static bool AreAcceptorsComplete(StoredKeyspace k, Stored stored) => stored.Format > FormatWithoutRegisters
        && k is { AcceptorGeneration: > 0, ShardCount: 1 } && k.AcceptorGeneration <= stored.Version
        && (k.NextAcceptors is not { } next || (next.Generation > k.AcceptorGeneration && next.Generation <= stored.Version
            && next.Datacenters is { Length: > 0 } && next.Datacenters.All(static d => d is not null)));

    private static bool AreComplete(StoredDrop[] drops, ulong lastDrop) => drops.Length > 0
        && drops.All(d => d is { Keyspace: not null, DroppedIn: > 0, HoursLeft: > 0 } && d.DroppedIn <= lastDrop
            && d.DroppedAt >= DateTimeOffset.MinValue.ToUnixTimeSeconds() && d.DroppedAt <= DateTimeOffset.MaxValue.ToUnixTimeSeconds())
        && drops.Zip(drops.Skip(1)).All(static pair => pair.First.DroppedIn < pair.Second.DroppedIn);

    private static bool AreComplete(StoredDatacenter[] datacenters) => datacenters.Length > 0
        && datacenters.All(static d => d is { Name: not null, Gateways.Length: > 0 } && Names.IsDatacenter(d.Name)
            && !d.Gateways.Any(string.IsNullOrEmpty) && d.OrleansClusterId != "" && d.OrleansServiceId != "")
        && datacenters.Zip(datacenters.Skip(1)).All(static pair => string.CompareOrdinal(pair.First.Name, pair.Second.Name) < 0);

    internal sealed record Stored(
        int Format, ulong Version, ImmutableArray<StoredMember> Members, ImmutableArray<StoredKeyspace> Keyspaces, ulong? LastDrop = null,
        StoredKeyspace? RingShard = null, StoredDatacenter[]? Datacenters = null, StoredDrop[]? Dropped = null,
        ulong? DroppedFirstIndex = null, ulong? Founding = null, StoredReplacement[]? Replaced = null);

    internal sealed record StoredReplacement(string Name, string Successor);

    internal sealed record StoredDrop(StoredKeyspace Keyspace, ulong DroppedIn, long DroppedAt, int HoursLeft);

    internal sealed record StoredDatacenter(string Name, string[] Gateways, string? OrleansClusterId = null, string? OrleansServiceId = null);

    internal sealed record StoredAcceptors(ulong Generation, string[] Datacenters);

    internal sealed record StoredMember(string Silo, string Datacenter, int Weight, int? Protocol = null);

    internal sealed record StoredKeyspace(string Name, int ShardCount, ImmutableArray<string> Datacenters, string[]? Witnesses = null,
        byte[][]? SplitPoints = null, string[]? PreferredLeaders = null, string? ReadDefault = null, int? MaxValueBytes = null, string? Survives = null, ulong? Incarnation = null, long? MaxShardBytes = null,
        int[]? Replicas = null, int[]? ReplicasAfter = null, ulong? ReplicasChange = null, ulong? FirstIndex = null,
        ulong? AcceptorGeneration = null, StoredAcceptors? NextAcceptors = null, bool? Transactions = null, string? LeaderPolicy = null,
        long? SplitAtBytes = null, KeyspaceSplit? Split = null, Ancestor[]? Ancestors = null, bool? WasSplit = null,
        bool? FollowerCommits = null, string? Purpose = null, string? Restore = null);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RingSnapshotJson.Stored))]
internal sealed partial class StoredJson : JsonSerializerContext;
