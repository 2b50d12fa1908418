using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>Which versions of an interface can serve a call, by Orleans' compatibility strategy.</summary>
internal sealed record VersionNeed(string Interface, ushort Version, Func<ushort, bool> IsMetBy);

/// <summary>Chooses the cluster for a grain that has no owner. Orleans chooses the silo.</summary>
internal static class ClusterPlacement
{
    /// <summary>Prefers the cluster for which the grain is reserved, then its home, and then this one. Null if none can take it.</summary>
    public static string? Choose(SiloState state, GrainId grain, VersionNeed? need = null, string? successor = null)
    {
        var home = HomeOf(state, grain);
        foreach (var cluster in (ReadOnlySpan<string?>)[successor, home, state.Cluster])
        {
            if (cluster is not null && CanTake(state, cluster, grain, need))
            {
                return cluster;
            }
        }

        return Spread(state, grain, need);
    }

    public static string? HomeOf(SiloState state, GrainId grain) => grain.Type == StreamGrains.Type ? null : state.Home?.Invoke(grain);

    public static bool BelongsHere(SiloState state, GrainId grain) => Choose(state, grain) == state.Cluster;

    public static bool CanTake(SiloState state, string cluster, GrainId grain, VersionNeed? need = null)
    {
        var view = state.View;
        var isLastSiloStopping = cluster == state.Cluster && state.IsStopping && view.Clusters[cluster].Count() <= 1;
        return view.IsOpen(cluster) && !isLastSiloStopping && FindSilos(view, cluster, grain, need).Any();
    }

    /// <summary>False if it is known that no silo of the cluster can serve the call.</summary>
    public static bool HasVersion(ApplicationView view, string cluster, GrainId grain, VersionNeed? need) =>
        need is null || WithVersion(view, view.HostsOf(grain.Type)[cluster], need).Any();

    /// <summary>The silos of a cluster in which the grain can be activated.</summary>
    public static IEnumerable<SiloRecord> FindSilos(ApplicationView view, string cluster, GrainId grain, VersionNeed? need)
    {
        var candidates = view.CandidatesFor(grain.Type)[cluster];
        return need is null ? candidates : WithVersion(view, candidates, need);
    }

    private static IEnumerable<SiloRecord> WithVersion(ApplicationView view, IEnumerable<SiloRecord> silos, VersionNeed need) =>
        silos.Where(silo => view.ClassesOf(silo) is not { } classes || need.IsMetBy(classes.Versions.GetValueOrDefault(need.Interface)));

    // All callers of a drained cluster choose alike, so they do not race for the claim.
    private static string? Spread(SiloState state, GrainId grain, VersionNeed? need)
    {
        var open = state.View.Clusters.Select(static cluster => cluster.Key).Where(name => CanTake(state, name, grain, need))
            .Order(StringComparer.Ordinal).ToArray();
        return open.Length == 0 ? null : open[grain.GetUniformHashCode() % open.Length];
    }
}
