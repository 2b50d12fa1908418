using System.Text.Json.Serialization;

namespace MultiDc.Host.Salvage;

/// <summary>What <c>store salvage</c> found in a store: the index of a <see cref="SalvageFile"/>.</summary>
/// <param name="ClusterId">The system of the store.</param>
/// <param name="StoreId">The id of the store.</param>
/// <param name="Replicas">Its replicas, except erased ones.</param>
internal sealed record SalvagedStore(string ClusterId, Guid StoreId, IReadOnlyList<SalvagedReplica> Replicas)
{
    /// <summary>The newest ring that its silo has seen, as JSON. Null if it kept none, as release 0.1.0 did.</summary>
    public byte[]? Ring { get; init; }

    /// <summary>The newest rights that its silo has seen, as JSON. Null if it kept none.</summary>
    public byte[]? Access { get; init; }
}

/// <summary>What a replica is good for.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<SalvagedKind>))]
internal enum SalvagedKind
{
    /// <summary>It has no keys of its shard: it was never filled, or cannot be read.</summary>
    Nothing,

    /// <summary>It knows how long the log was, but has no keys.</summary>
    Witness,

    /// <summary>It has the keys of its shard as of its last entry.</summary>
    Copy,
}

/// <summary>A replica after its whole log was applied.</summary>
/// <param name="Name">Its name: <c>keyspace/shard@datacenter</c>.</param>
/// <param name="Kind">What it is good for.</param>
/// <param name="LastTerm">The term of its last entry.</param>
/// <param name="LastIndex">The index of its last entry.</param>
internal sealed record SalvagedReplica(string Name, SalvagedKind Kind, ulong LastTerm, ulong LastIndex)
{
    /// <summary>The last index of which it knew that it was committed.</summary>
    public ulong CommitIndex { get; init; }

    /// <summary>The tag of the datacenter for which it voted in the term of its last entry. Zero: not known.</summary>
    public ulong VotedFor { get; init; }

    /// <summary>Where its keys are in the file.</summary>
    public SalvagedKeys Keys { get; init; }

    /// <summary>The time that each lease and deadline had left at most, in milliseconds.</summary>
    public IReadOnlyDictionary<ulong, ulong> Leases { get; init; } = new Dictionary<ulong, ulong>();

    /// <summary>Null if its shard has never taken part in a transaction.</summary>
    public SalvagedTransactions? Transactions { get; init; }

    /// <summary>The number of shards of its keyspace, if its range tells that.</summary>
    public int? ShardCount { get; init; }

    /// <summary>The first key of its range. Null if it has a range of hashes.</summary>
    public byte[]? FirstKey { get; init; }

    /// <summary>In the ring's shard: the ring, as JSON.</summary>
    public byte[]? Ring { get; init; }

    /// <summary>In the ring's shard: the rights, as JSON.</summary>
    public byte[]? Access { get; init; }

    /// <summary>What is damaged. Null if nothing is.</summary>
    public string? Damage { get; init; }

    /// <summary>Why it may be far behind its shard, though it is not damaged. Null if there is no such reason.</summary>
    public string? Doubt { get; init; }
}

/// <summary>The place of a replica's keys in a <see cref="SalvageFile"/>.</summary>
internal readonly record struct SalvagedKeys(long Offset, long Bytes, long Count);
