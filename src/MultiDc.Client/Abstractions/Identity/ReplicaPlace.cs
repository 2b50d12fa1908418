using System.Collections.Immutable;

namespace MultiDc;

/// <summary>
/// Identifies one of a shard's replicas by its datacenter, and its number there. Its text is <c>datacenter</c> for the first,
/// <c>datacenter#2</c> for the second.
/// </summary>
/// <param name="Datacenter">The datacenter.</param>
/// <param name="Ordinal">
/// From 1 up to the shard's number of replicas there. Greater numbers are used between silos, while a replica moves and afterwards.
/// </param>
public readonly record struct ReplicaPlace(DatacenterId Datacenter, int Ordinal = 1)
{
    /// <summary>The most replicas that a shard may have in a datacenter.</summary>
    public const int MaxPerDatacenter = 7;

    /// <summary>The greatest number that silos use, see <c>Seats</c> in MultiDc.Server.</summary>
    internal const int MaxOrdinal = (4096 * (MaxPerDatacenter + 1)) - 1;

    /// <summary>True for the datacenter's first replica, which is the only one in keyspaces with one replica in each datacenter.</summary>
    public bool IsFirst => Ordinal == 1;

    /// <summary>The datacenter's first replica.</summary>
    public static implicit operator ReplicaPlace(DatacenterId datacenter) => new(datacenter);

    /// <summary>The datacenter's first replica.</summary>
    public static ReplicaPlace ToReplicaPlace(DatacenterId datacenter) => datacenter;

    /// <summary>
    /// Lists the places of the replicas: first the first replica of each datacenter, then all second ones, and so on. So a caller that
    /// tries them in order soon reaches another datacenter.
    /// </summary>
    /// <param name="datacenters">The datacenters.</param>
    /// <param name="replicas">The number of replicas in each datacenter. Default or empty: one in each.</param>
    public static ImmutableArray<ReplicaPlace> In(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) => replicas.IsDefaultOrEmpty
        ? [.. datacenters.Select(static datacenter => new ReplicaPlace(datacenter))]
        : [.. datacenters.Zip(replicas).SelectMany(static at => Enumerable.Range(1, at.Second), static (at, ordinal) => new ReplicaPlace(at.First, ordinal)).OrderBy(static place => place.Ordinal)];

    /// <inheritdoc/>
    public override string ToString() => IsFirst ? Datacenter.ToString() : $"{Datacenter}#{Ordinal}";
}
