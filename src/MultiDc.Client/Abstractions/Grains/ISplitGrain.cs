using System.Collections.Immutable;
using MultiDc.Ring;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace MultiDc.Grains;

/// <summary>Gives keyspaces more shards. The key is a datacenter.</summary>
[Alias("MultiDc.ISplitGrain"), DefaultGrainType("ring")]
internal interface ISplitGrain : IGrainWithStringKey
{
    /// <summary>Checks an order as <see cref="BeginSplitAsync"/> does, and changes nothing.</summary>
    [AlwaysInterleave, Alias("PlanSplit")]
    Task<SplitReport> PlanSplitAsync(string keyspace, SplitOrder order);

    /// <summary>Begins a split. It is no error if the same one is under way or done.</summary>
    [AlwaysInterleave, Alias("BeginSplit")]
    Task<SplitReport> BeginSplitAsync(string keyspace, SplitOrder order);

    /// <summary>Cancels the split, if there is one. It fails if the new shards own the keys already.</summary>
    [AlwaysInterleave, Alias("CancelSplit")]
    Task<SplitReport> CancelSplitAsync(string keyspace);

    /// <summary>Tells how far the split is.</summary>
    [AlwaysInterleave, Alias("GetSplit")]
    Task<SplitReport> GetSplitAsync(string keyspace);
}

/// <summary>The shards that a keyspace shall get.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitOrder")]
public sealed record SplitOrder
{
    /// <summary>For hashed keys: a multiple of the present number.</summary>
    [Id(0)]
    public int? ShardCount { get; init; }

    /// <summary>For ranges: further split points, in any order.</summary>
    [Id(1)]
    public ImmutableArray<ReadOnlyMemory<byte>> SplitPoints { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>Allows to split a single shard. Its applications may rely on all keys being in one log.</summary>
    [Id(2)]
    public bool FromOne { get; init; }

    /// <summary>
    /// The revisions of the new shards begin above this one. Without a number or split points, each shard is replaced by a single new
    /// one, unless the keyspace already begins above it.
    /// </summary>
    [Id(3)]
    public Revision? Above { get; init; }
}

/// <summary>A split that is planned, under way or done.</summary>
/// <param name="Failure">Why the request has failed. Null if it has not.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitReport")]
public sealed record SplitReport([property: Id(0)] WriteResult? Failure)
{
    /// <summary>The keyspace as it is now. Null after a failure.</summary>
    [Id(1)]
    public KeyspaceDescriptor? Keyspace { get; init; }

    /// <summary>The number of shards afterwards.</summary>
    [Id(2)]
    public int ShardCount { get; init; }

    /// <summary>The bytes of one copy of the keyspace's rows, before compression. Zero if they were not counted.</summary>
    [Id(3)]
    public long Bytes { get; init; }

    /// <summary>How many of them the new shards have.</summary>
    [Id(4)]
    public long CopiedBytes { get; init; }

    /// <summary>
    /// What the split waits for. Null: nothing unusual. A <see cref="Failure"/> has an obstacle if it is enough to wait and try again.
    /// </summary>
    [Id(5)]
    public string? Obstacle { get; init; }

    /// <summary>In a plan: the datacenters that did not respond, so that their free disk space was not checked.</summary>
    [Id(6)]
    public ImmutableArray<DatacenterId> AbsentDatacenters { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>True until the split is done or cancelled.</summary>
    public bool IsUnderWay => Keyspace?.Split is { Phase: not SplitPhase.Retired };
}

/// <summary>
/// What the driver of a split and a shard tell each other. It travels in a scan, which finds the leader and may be repeated.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitMessage")]
internal abstract record SplitMessage;
