using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Keeps calls away from a silo that has handed over its global grains. Orleans caches their addresses until that silo is dead, although
/// it rejects calls before then, with an exception that does not prove that they have not run.
/// </summary>
internal sealed class StaleAddresses(IServiceProvider services, IClusterMembershipService membership)
{
    private volatile ClusterMembershipSnapshot? withoutStoppingSilo;

    public void Forget(GrainId grain)
    {
        var snapshot = membership.CurrentSnapshot;
        if (ReferenceEquals(snapshot, withoutStoppingSilo))
        {
            return;
        }

        if (!snapshot.Members.Values.Any(static member => member.Status is SiloStatus.ShuttingDown or SiloStatus.Stopping))
        {
            withoutStoppingSilo = snapshot;
        }
        else if (OrleansRuntime.FindCachedSilo(services, grain) is { } silo && snapshot.GetSiloStatus(silo).IsTerminating())
        {
            OrleansRuntime.ForgetCachedSilo(services, grain);
        }
    }
}
