using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>A datacenter whose silos are in this process's own Orleans cluster.</summary>
/// <param name="datacenter">The datacenter.</param>
/// <param name="references">The cluster's grains.</param>
/// <param name="cluster">The cluster, as a client sees it; null in a silo, which is part of it.</param>
internal sealed class SameClusterLink(DatacenterId datacenter, GrainReferences references, OwnCluster? cluster) : IDatacenterLink
{
    public DatacenterId Datacenter => datacenter;

    /// <summary>
    /// Only a silo measures these. An Orleans client sends each call through a gateway in any datacenter, so no replica is near to it.
    /// </summary>
    public LeastRoundTrip RoundTrips { get; } = new();

    public TimeSpan? Distance => RoundTrips.Value;

    /// <summary>False if the datacenter is known to have no silo. Orleans would retry each call's placement and log an error.</summary>
    public Func<bool> MayHaveSilo { get; init; } = static () => true;

    public string? Trouble => MayHaveSilo()
        ? null
        : $"No silo of this cluster is in datacenter '{datacenter}'. "
            + "Its silos may be down, unreachable, or in an Orleans cluster with another ID";

    public SystemDescription? System => cluster?.System;

    public string? Refusal => cluster?.Refusal;

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = cluster is { IsUsable: false } || !MayHaveSilo() ? null : references.Find<TGrain>(key);
        return grain is not null;
    }
}
