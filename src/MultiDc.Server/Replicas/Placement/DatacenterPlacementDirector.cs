using MultiDc.Server.Basics;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace MultiDc.Server.Replicas.Placement;

/// <summary>
/// Places such a grain on the silo that <see cref="DatacenterSiloChooser"/> chooses. So grains can be found without a directory.
/// </summary>
internal sealed class DatacenterPlacementDirector(DatacenterSiloChooser chooser, ISiloTopology topology) : IPlacementDirector
{
    public async Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var key = target.GrainIdentity.Key.ToString()!;
        var compatible = context.GetCompatibleSilos(target);

        // Orleans repeats the call a few times after this kind of exception. Then the caller gets it.
        return await chooser.ChooseAsync(key, compatible.Contains) ?? throw new SiloUnavailableException(
            $"No silo of this cluster is in datacenter '{DatacenterSiloChooser.DatacenterOf(key)}', where grain '{key}' must run. "
            + "Its silos may be down, unreachable, or in an Orleans cluster with another ID. "
            + $"A silo names its datacenter in the metadata key '{DatacenterId.SiloMetadataKey}'. Silos here: {topology.Describe()}");
    }
}
