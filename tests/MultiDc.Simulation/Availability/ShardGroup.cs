using MultiDc.Ring;

namespace MultiDc.Simulation.Availability;

/// <summary>The replicas of one shard, and the history of its leaders.</summary>
internal sealed class ShardGroup
{
    private readonly AvailabilityWorld world;

    public ShardGroup(AvailabilityWorld world, KeyspaceDescriptor keyspace, int number)
    {
        this.world = world;
        Keyspace = keyspace;
        Shard = keyspace.ShardAt(number);
        Replicas = [.. keyspace.Places.Select(place => new HostedReplica(world, this, place, HostOf(place)))];
    }

    public KeyspaceDescriptor Keyspace { get; }

    public ShardId Shard { get; }

    public HostedReplica[] Replicas { get; }

    public List<Election> Elections { get; } = [];

    /// <summary>The winner of the latest election.</summary>
    public HostedReplica? Leader => Elections.LastOrDefault()?.Winner;

    public HostedReplica Find(ReplicaId id) => Array.Find(Replicas, replica => replica.Id == id)!;

    public HostedReplica On(Silo silo) => Array.Find(Replicas, replica => replica.Silo == silo)!;

    public void ObserveLeader()
    {
        foreach (var replica in Replicas)
        {
            var known = Elections.LastOrDefault()?.Term ?? 0;
            if (replica.Status is { Role: RaftRole.Leader, Term.Value: var term } && term > known)
            {
                Elections.Add(new(world.Now, replica, term, (int)(term - known)));
                world.Note("Elected", replica, term);
            }
        }
    }

    private Silo HostOf(ReplicaPlace place)
    {
        var silos = Array.FindAll(world.Silos, silo => silo.Datacenter == place.Datacenter);
        return silos[(Shard.Number + place.Ordinal - 1) % silos.Length];
    }
}

/// <summary>A new leader. <c>NewTerms</c> includes the failed rounds before it.</summary>
internal sealed record Election(TimeSpan At, HostedReplica Winner, ulong Term, int NewTerms)
{
    public override string ToString() => $"{Winner.Silo} at {At.TotalSeconds:0.0} s";
}
