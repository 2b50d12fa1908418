using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.OrleansProviders.GlobalGrains.Core;

namespace MultiDc.OrleansProviders.GlobalGrains.Health;

/// <summary>Whether a process can call global grains, and why not. The methods are pure. It is a format on the wire.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.Readiness")]
internal sealed record Readiness([property: Id(0)] HealthStatus Status, [property: Id(1)] string? Reason)
{
    public static Readiness OfSilo(SiloState state)
    {
        if (state.Self is not { } self)
        {
            return new(HealthStatus.Unhealthy, state.DescribeLackOfLease());
        }

        if (state.IsStopping)
        {
            return new(HealthStatus.Unhealthy, $"silo {state.Address} is stopping");
        }

        var view = state.View;
        if (!view.Clusters.Any(cluster => view.IsOpen(cluster.Key)))
        {
            return new(HealthStatus.Unhealthy, $"cluster '{state.Cluster}' is drained, and no other cluster is open");
        }

        // Silence alone proves nothing, because the other clusters may be lost. A withdrawal shows that they are running.
        var others = Reachability.FindWitnesses(view, self).ToArray();
        var reachesNone = others.Length > 0 && state.Links is { } links && others.All(other => links.Silent.Contains(other.Id));
        if (view.IsWithdrawn(self))
        {
            return reachesNone
                ? new(HealthStatus.Unhealthy, $"silo {state.Address} has given up its grains, and reaches no other cluster")
                : new(HealthStatus.Degraded, $"silo {state.Address} takes no grains, because other clusters could not reach it");
        }

        if (reachesNone)
        {
            return new(HealthStatus.Degraded, $"silo {state.Address} reaches no other cluster");
        }

        return state.IsDrained ? new(HealthStatus.Degraded, $"cluster '{state.Cluster}' is drained") : new(HealthStatus.Healthy, null);
    }

    /// <summary>A client's calls are spread over the silos, so it is unhealthy only if all that it has asked are.</summary>
    public static Readiness OfClient(IReadOnlyCollection<Readiness> silos)
    {
        var worst = silos.MinBy(static silo => silo.Status)!;
        return worst.Status == HealthStatus.Unhealthy && silos.Any(static silo => silo.Status != HealthStatus.Unhealthy)
            ? worst with { Status = HealthStatus.Degraded }
            : worst;
    }
}
