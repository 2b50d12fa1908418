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
        BackupStatus[] backups =
            [.. picture.Datacenters.SelectMany(static one => one.Report?.Silos ?? [])
                .Select(static silo => silo.Backups).OfType<BackupStatus>()];
        return new(
            [
                .. picture.Ring.Keyspaces.OrderBy(static keyspace => keyspace.Name, StringComparer.Ordinal).Skip(skip).Take(PageSize)
                    .Select(keyspace => KeyspaceView.Of(keyspace, [.. shards[keyspace.Group]], backups, CopiedBytesOf(picture, keyspace))),
            ],
            picture.Ring.Keyspaces.Length);
    }

    private static long CopiedBytesOf(SystemPicture picture, KeyspaceDescriptor keyspace) =>
        keyspace.Split is not { } split || (keyspace with { Incarnation = split.Incarnation }).Group is not { } other ? 0
        : picture.Silos.SelectMany(static at => at.Silo.Replicas).Where(one => one.Group == other).Sum(static one => one.Bytes ?? 0);
}

/// <summary>A keyspace, with the sums of its shards.</summary>
internal sealed record KeyspaceView(
    string Name, int Shards, ServiceState State, string Kind, IReadOnlyList<KeyspacePlace> Places, bool IsChanging, bool IsRestoring,
    IReadOnlyList<KeyspaceSetting> Settings, IReadOnlyDictionary<string, int> Leaders, long? Bytes, double WritesPerSecond, ulong Behind)
{
    public static KeyspaceView Of(KeyspaceDescriptor keyspace, ShardPicture[] shards, BackupStatus[] backups, long copiedBytes)
    {
        var (all, wanted) = (RingArc.Of(shards), keyspace.Changed);
        return new(
            keyspace.Name, keyspace.ShardCount, all.State,
            keyspace.HasRegisters ? "registers" : keyspace.Partitioning == Partitioning.Range ? "range" : "hash",
            [.. wanted.Datacenters.Select(one =>
                new KeyspacePlace(one.Value, wanted.ReplicasIn(one), !wanted.FullDatacenters.Contains(one)))],
            keyspace.IsChangingReplicas, keyspace.IsRestoring,
            [
                .. SettingsOf(keyspace, backups).Prepend(new("split", DescribeSplit(keyspace.Split, copiedBytes, all.Bytes)))
                    .Where(static setting => !string.IsNullOrEmpty(setting.Value)),
            ],
            RingArc.CountLeaders(shards).ToDictionary(), all.Bytes, all.WritesPerSecond, all.Behind);
    }

    private static KeyspaceSetting[] SettingsOf(KeyspaceDescriptor keyspace, BackupStatus[] backups) =>
    [
        new("purpose", keyspace.Purpose?.ToString().ToLowerInvariant()),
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
        new("splits at", DescribeBytes(keyspace.SplitAtBytes)),
        new("transactions", keyspace.HasTransactions ? "on" : null),
        new("follower commits", keyspace.HasFollowerCommits ? "on" : null),
        new("last backup point", backups.Length == 0 ? null : DescribeBackup(keyspace, backups)),
        new("last verified point", DescribeVerification(keyspace, backups)),
    ];

    private static string? DescribeSplit(KeyspaceSplit? split, long copiedBytes, long? bytes) => split?.Phase switch
    {
        null => null,
        SplitPhase.Copying =>
            $"into {split.ShardCount} shards: {(bytes > 0 ? Math.Min(100, 100 * copiedBytes / bytes.Value) : 0)} % copied",
        SplitPhase.Cancelling => "being cancelled",
        SplitPhase.Switched => "the new shards are being opened",
        _ => $"done; the {split.ShardCount} old shards are erased within ten minutes",
    };

    private static string DescribeBackup(KeyspaceDescriptor keyspace, BackupStatus[] silos) =>
        silos.SelectMany(static silo => silo.Keyspaces).FirstOrDefault(one => one.Keyspace == keyspace.Name) switch
        {
            { HasPoint: true } last => DescribeAge(last.Age, last.Limit),
            _ => silos.Any(static silo => silo.IsWriter) ? "none known yet" : "unknown: no silo writes backups",
        };

    // Null if no silo verifies backups.
    private static string? DescribeVerification(KeyspaceDescriptor keyspace, BackupStatus[] silos)
    {
        var last = silos.SelectMany(static silo => silo.Keyspaces).FirstOrDefault(one => one.Keyspace == keyspace.Name);
        if (last?.VerifiedLimit is not { } limit)
        {
            return null;
        }

        var verified = last.IsVerified ? DescribeAge(last.VerifiedAge, limit) : "none yet";
        var isDamaged = silos.SelectMany(static silo => silo.Damage).Any(one => one.Keyspace == keyspace.Name);
        return isDamaged ? $"{verified}; a damaged backup was found in the last 24 hours" : verified;
    }

    private static string DescribeAge(TimeSpan age, TimeSpan limit)
    {
        var text = age switch
        {
            { TotalSeconds: < 120 } => $"{age.TotalSeconds:0} s ago",
            { TotalMinutes: < 120 } => $"{age.TotalMinutes:0} min ago",
            _ => $"{age.TotalHours:0} h ago",
        };
        return age > limit ? $"{text}, overdue" : text;
    }

    private static string? DescribeBytes(long? bytes) =>
        bytes is null ? null : string.Create(CultureInfo.InvariantCulture, $"{bytes:n0} bytes");
}

/// <summary>The replicas that each shard has in a datacenter.</summary>
internal sealed record KeyspacePlace(string Datacenter, int Replicas, bool IsWitness);

/// <summary>A setting, in words.</summary>
internal sealed record KeyspaceSetting(string Name, string? Value);
