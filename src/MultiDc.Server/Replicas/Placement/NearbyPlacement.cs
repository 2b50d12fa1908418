using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace MultiDc.Server.Replicas.Placement;

/// <summary>
/// Places a grain on the silo that has got the call, if that is in the datacenter of the grain's key. Otherwise it is
/// <see cref="DatacenterPlacement"/>. Where datacenters share one Orleans cluster, a client's gateway can be in any of them.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.NearbyPlacement")]
internal sealed class NearbyPlacement : PlacementStrategy
{
    public static readonly NearbyPlacement Singleton = new();
}

/// <summary>Marks a grain for <see cref="NearbyPlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class NearbyPlacementAttribute() : PlacementAttribute(NearbyPlacement.Singleton);

/// <inheritdoc cref="NearbyPlacement"/>
internal sealed class NearbyPlacementDirector(DatacenterSiloChooser chooser, ISiloTopology topology, IDatacenterLinks links)
    : IPlacementDirector
{
    private readonly DatacenterPlacementDirector elsewhere = new(chooser, topology);

    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context) =>
        target.GrainIdentity.Key.ToString() == links.Local.Value && context.LocalSiloStatus == SiloStatus.Active
            ? Task.FromResult(context.LocalSilo) : elsewhere.OnAddActivation(strategy, target, context);
}
