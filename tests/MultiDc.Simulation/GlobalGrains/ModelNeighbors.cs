using MultiDc.OrleansProviders.GlobalGrains;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Orleans' connections within a cluster. Only answers to probes count as messages, which is the worst case.</summary>
internal sealed class ModelNeighbors(GrainWorld world, ModelSilo silo) : INeighbors
{
    private readonly Dictionary<SiloAddress, TimeSpan> heardAt = [];

    /// <summary>In the other runs, the faults themselves declare silos dead.</summary>
    public bool AllowsEviction => world.Plan.Loss is not null;

    public void Probe(SiloAddress address)
    {
        var other = world.Silos.Single(one => one.Address.Equals(address));
        if (!silo.Cluster.IsCut(silo, other))
        {
            other.Clock.Post(silo.Cluster.NextLatency(), () => silo.Clock.Post(TimeSpan.Zero, () => heardAt[address] = world.Now));
        }
    }

    public TimeSpan? SinceLastMessageOf(SiloAddress address) => heardAt.TryGetValue(address, out var at) ? world.Now - at : null;
}
