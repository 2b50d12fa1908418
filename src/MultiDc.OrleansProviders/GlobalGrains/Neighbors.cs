using System.Diagnostics;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Reaches the other silos of this cluster through Orleans' own connections.</summary>
internal sealed class Neighbors(IServiceProvider services, IOptions<ClusterMembershipOptions> options) : INeighbors
{
    private static readonly ClusterMembershipOptions Defaults = new();

    // An application that has slowed down Orleans' failure detection expects long pauses. So does a developer with breakpoints.
    public bool AllowsEviction => options.Value.LivenessEnabled && !Debugger.IsAttached
        && options.Value.ProbeTimeout <= Defaults.ProbeTimeout && options.Value.MaxProbeTimeout <= Defaults.MaxProbeTimeout
        && options.Value.NumMissedProbesLimit <= Defaults.NumMissedProbesLimit;

    // A probe that fails shows as silence.
    public void Probe(SiloAddress silo) => OrleansMembership.ProbeAsync(services, silo).Ignore();

    public TimeSpan? SinceLastMessageOf(SiloAddress silo) => OrleansMembership.SinceLastMessageOf(services, silo);
}
