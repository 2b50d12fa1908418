using System.Collections.Immutable;

namespace MultiDc.Ring;

/// <summary>
/// A change of a keyspace's options. Null or default: the option keeps its value. Shards, partitioning and datacenters cannot be changed.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.KeyspaceChange")]
public sealed record KeyspaceChange
{
    /// <summary>The datacenters where leaders should be, best first. Empty: use the silos' configuration.</summary>
    [Id(0)]
    public ImmutableArray<DatacenterId> PreferredLeaders { get; init; }

    /// <summary>The level of reads that do not name one.</summary>
    [Id(1)]
    public ReadDefault? ReadDefault { get; init; }

    /// <summary>The greatest size of a value in bytes. <see cref="KeyLimits.MaxValueBytes"/> removes the limit.</summary>
    [Id(2)]
    public int? MaxValueBytes { get; init; }

    /// <summary>The loss that the keyspace must survive.</summary>
    [Id(3)]
    public SurvivalGoal? Survives { get; init; }

    /// <summary>The greatest size of each shard, in bytes of keys and values. Zero removes the limit.</summary>
    [Id(4)]
    public long? MaxShardBytes { get; init; }

    /// <summary>True turns <see cref="KeyspaceDescriptor.HasTransactions"/> on. Nothing turns it off.</summary>
    [Id(5)]
    public bool TurnsTransactionsOn { get; init; }

    /// <summary>Where leaders go while no datacenter is preferred. Without <see cref="PreferredLeaders"/>, it clears that list.</summary>
    [Id(6)]
    public LeaderPolicy? LeaderPolicy { get; init; }

    /// <summary>See <see cref="KeyspaceDescriptor.SplitAtBytes"/>. Zero: never.</summary>
    [Id(7)]
    public long? SplitAtBytes { get; init; }

    /// <summary>Turns <see cref="KeyspaceDescriptor.HasFollowerCommits"/> on or off.</summary>
    [Id(8)]
    public bool? FollowerCommits { get; init; }

    /// <summary>Declares what the keyspace is for.</summary>
    [Id(9)]
    public KeyspacePurpose? Purpose { get; init; }

    /// <summary>
    /// True gives up an unfinished restore. The keyspace then serves all clients again, with whatever that restore has written so far.
    /// </summary>
    [Id(10)]
    public bool EndsRestore { get; init; }

    /// <summary>The id of a restore that closes the keyspace. With <see cref="EndsRestore"/>, only this restore is ended.</summary>
    [Id(11)]
    internal string? Restore { get; init; }

    /// <summary>
    /// The only version of the ring in which <see cref="Restore"/> may close the keyspace. A delayed request could otherwise close it
    /// again after that restore has ended.
    /// </summary>
    [Id(12)]
    internal ulong? SeenRing { get; init; }

    /// <summary>True if it changes nothing but <see cref="KeyspaceDescriptor.IsRestoring"/>.</summary>
    internal bool IsOnlyOfRestore => (EndsRestore || Restore is not null)
        && this == new KeyspaceChange { EndsRestore = EndsRestore, Restore = Restore, SeenRing = SeenRing };

    /// <summary>The keyspace with the change.</summary>
    public KeyspaceDescriptor ApplyTo(KeyspaceDescriptor keyspace) => (keyspace ?? throw new ArgumentNullException(nameof(keyspace))) with
    {
        PreferredLeaders = !PreferredLeaders.IsDefault ? PreferredLeaders : LeaderPolicy is null ? keyspace.PreferredLeaders : [],
        LeaderPolicy = LeaderPolicy ?? keyspace.LeaderPolicy,

        // The default is stored as null, so that the ring is written in the lowest format that can hold it.
        ReadDefault = ReadDefault is null ? keyspace.ReadDefault : ReadDefault.ReadLevel == ReadLevel.Linearizable ? null : ReadDefault,
        MaxValueBytes = MaxValueBytes is null ? keyspace.MaxValueBytes : MaxValueBytes == KeyLimits.MaxValueBytes ? null : MaxValueBytes,
        MaxShardBytes = MaxShardBytes is null ? keyspace.MaxShardBytes : MaxShardBytes == 0 ? null : MaxShardBytes,
        SplitAtBytes = SplitAtBytes is null ? keyspace.SplitAtBytes : SplitAtBytes == 0 ? null : SplitAtBytes,
        Survives = Survives ?? keyspace.Survives,
        HasTransactions = keyspace.HasTransactions || TurnsTransactionsOn,
        DeclinesTransactions = keyspace.DeclinesTransactions,
        HasFollowerCommits = FollowerCommits ?? keyspace.HasFollowerCommits,
        Purpose = Purpose ?? keyspace.Purpose,
        Restore = RestoreAfter(keyspace.Restore),
    };

    private string? RestoreAfter(string? present)
    {
        if (!EndsRestore)
        {
            return Restore ?? present;
        }

        return Restore is null || Restore == present ? null : present;
    }
}
