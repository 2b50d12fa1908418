using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>
/// Lets <c>OnDeactivateAsync</c>, which may change the grain, wait until no cache can answer for it. Orleans reports every deactivation
/// here, whoever has begun it. This class asks for other services late, because they need Orleans' catalog, which needs this.
/// </summary>
internal sealed class DeactivationBarrier(IServiceProvider services) : IActivationWorkingSetObserver
{
    public void OnDeactivating(IActivationWorkingSetMember member)
    {
        if (member is IGrainContext { GrainInstance: { } instance } grain && GrainMethods.HasCachedReads(instance.GetType())
            && grain.GetComponent<Ownership>() is { } ownership
            && services.GetRequiredService<ReadPermits>().EndReadsAsync(ownership) is { IsCompleted: false } revoked)
        {
            OrleansActivations.DelayDeactivationAsync(grain, revoked).Ignore();
        }
    }
}
