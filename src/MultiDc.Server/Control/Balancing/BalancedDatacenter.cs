namespace MultiDc.Server.Control.Balancing;

/// <summary>What is known of a datacenter's replicas.</summary>
/// <param name="Name">The datacenter.</param>
/// <param name="Silos">All silos that have a store there, also those that do not run. Their order does not matter.</param>
/// <param name="Seats">All replicas. Their order does not matter.</param>
internal sealed record BalancedDatacenter(
    DatacenterId Name, IReadOnlyCollection<BalancedSilo> Silos, IReadOnlyCollection<BalancedSeat> Seats)
{
    /// <summary>False if replicas move only away from silos that leave.</summary>
    public bool IsSpread { get; init; } = true;
}

/// <summary>A silo.</summary>
/// <param name="Name">Its name, which no other silo of the datacenter has.</param>
/// <param name="Weight">Its part of the replicas, compared with other silos. At least 1.</param>
/// <param name="IsRunning">True if it runs.</param>
/// <param name="IsLeaving">True if all replicas shall leave it.</param>
internal sealed record BalancedSilo(string Name, int Weight = 1, bool IsRunning = true, bool IsLeaving = false);

/// <summary>One of a shard's replicas in the datacenter.</summary>
/// <param name="Address">Its address, which stays the same when it moves.</param>
/// <param name="Home">The silo that has its store. Null if no known silo has it.</param>
internal sealed record BalancedSeat(ReplicaAddress Address, string? Home)
{
    /// <summary>The silo that it is moving to. Null if it is not moving.</summary>
    public string? MovingTo { get; init; }

    /// <summary>Its size. Null if it is not known.</summary>
    public long? SizeBytes { get; init; }

    /// <summary>True if it has moved a short time ago. Then no replica of the shard moves.</summary>
    public bool IsResting { get; init; }

    /// <summary>
    /// True if all <em>other</em> voters of the shard are up, in all datacenters. Otherwise it may not move. Its own does not count: it can
    /// leave a silo that is down, because the new replica is copied from the leader.
    /// </summary>
    public bool AreOthersUp { get; init; } = true;
}
