using System.Globalization;
using MultiDc.Ring;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>Some of the keyspaces, and the number of all.</summary>
internal sealed record KeyspacePage(IReadOnlyList<KeyspaceView> Keyspaces, int Total)
{
    /// <summary>The most keyspaces in an answer.</summary>
    public const int PageSize = 50;

    public static KeyspacePage Of(SystemPicture picture, int skip)
    {
        var shards = picture.Shards.ToLookup(static shard => shard.Id.Keyspace);
        return new(
            [
                .. picture.Ring.Keyspaces.OrderBy(static keyspace => keyspace.Name, StringComparer.Ordinal).Skip(skip).Take(PageSize)
                    .Select(keyspace => KeyspaceView.Of(keyspace, [.. shards[keyspace.Group]])),
            ],
            picture.Ring.Keyspaces.Length);
    }
}

/// <summary>A keyspace, with the sums of its shards.</summary>
internal sealed record KeyspaceView(
    string Name, int Shards, ServiceState State, string Kind, IReadOnlyList<KeyspacePlace> Places, bool IsChanging,
    IReadOnlyList<KeyspaceSetting> Settings, IReadOnlyDictionary<string, int> Leaders, long? Bytes, double WritesPerSecond, ulong Behind)
{
    public static KeyspaceView Of(KeyspaceDescriptor keyspace, ShardPicture[] shards)
    {
        var (all, wanted) = (RingArc.Of(shards), keyspace.Changed);
        return new(
            keyspace.Name, keyspace.ShardCount, all.State,
            keyspace.HasRegisters ? "registers" : keyspace.Partitioning == Partitioning.Range ? "range" : "hash",
            [.. wanted.Datacenters.Select(one =>
                new KeyspacePlace(one.Value, wanted.ReplicasIn(one), !wanted.FullDatacenters.Contains(one)))],
            keyspace.IsChangingReplicas, [.. SettingsOf(keyspace).Where(static setting => !string.IsNullOrEmpty(setting.Value))],
            RingArc.CountLeaders(shards).ToDictionary(), all.Bytes, all.WritesPerSecond, all.Behind);
    }

    private static KeyspaceSetting[] SettingsOf(KeyspaceDescriptor keyspace) =>
    [
        new("preferred leaders", keyspace.PreferredLeaders.IsDefault ? null : string.Join(", ", keyspace.PreferredLeaders)),
        new("leader policy", keyspace.PreferredLeaders.IsDefaultOrEmpty ? keyspace.LeaderPolicy?.ToString().ToLowerInvariant() : null),
        new("default of reads", keyspace.ReadDefault?.ToString()),
        new("must survive", keyspace.Survives switch
        {
            SurvivalGoal.Silo => "the loss of a silo",
            SurvivalGoal.Datacenter => "the loss of a datacenter",
            _ => null,
        }),
        new("largest value", DescribeBytes(keyspace.MaxValueBytes)),
        new("largest shard", DescribeBytes(keyspace.MaxShardBytes)),
        new("transactions", keyspace.HasTransactions ? "on" : null),
    ];

    private static string? DescribeBytes(long? bytes) =>
        bytes is null ? null : string.Create(CultureInfo.InvariantCulture, $"{bytes:n0} bytes");
}

/// <summary>The replicas that each shard has in a datacenter.</summary>
internal sealed record KeyspacePlace(string Datacenter, int Replicas, bool IsWitness);

/// <summary>A setting, in words.</summary>
internal sealed record KeyspaceSetting(string Name, string? Value);
