using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace MultiDc.Client.Clocks;

/// <summary>
/// Protects an Orleans silo from clock steps. After a step back, Orleans 10.4 would stop probing other silos and fail to activate grains
/// until the clock had caught up. Grains keep the wall clock, and clocks that the application has registered for these areas are kept too.
/// </summary>
internal static class OrleansClocks
{
    // The caller names the silo's lifecycle and the options of development clustering, because clients do not have Orleans' runtime.
    public static void AddTo<TLifecycle, TDevelopment>(IServiceCollection services, Func<TDevelopment, bool> isDevelopment)
        where TLifecycle : ILifecycleObservable
        where TDevelopment : class
    {
        // Both features compare this silo's clock with those of others. Without them, probes still evict a silo that never joins.
        // This comes first, so that the application's own settings override it.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<ClusterMembershipOptions>>(
            new ConfigureOptions<ClusterMembershipOptions>(static membership =>
            {
                membership.EvictWhenMaxJoinAttemptTimeExceeded = false;
                membership.SiloGenerationRetirementAge = null;
            })));
        services.TryAddKeyedSingleton(TimeProviderNames.Membership, static (provider, _) => ForMembership(provider));
        foreach (var area in new[] { TimeProviderNames.SystemTimers, TimeProviderNames.ActivationManagement })
        {
            services.TryAddKeyedSingleton<TimeProvider>(area, static (provider, _) => new SteadyClock(DefaultOf(provider)));
        }

        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<TLifecycle>, FutureMembers<TLifecycle>>(provider =>
            ActivatorUtilities.CreateInstance<FutureMembers<TLifecycle>>(
                provider, isDevelopment(provider.GetRequiredService<IOptions<TDevelopment>>().Value))));
    }

    private static TimeProvider ForMembership(IServiceProvider provider)
    {
        var membership = provider.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        if (membership.EvictWhenMaxJoinAttemptTimeExceeded || membership.SiloGenerationRetirementAge is not null)
        {
            // A steady clock that started ahead stays ahead, and would evict every new silo.
            return DefaultOf(provider);
        }

        return new SteadyClock(DefaultOf(provider));
    }

    // Orleans registers a clock for every key that has none of its own.
    private static TimeProvider DefaultOf(IServiceProvider provider) =>
        provider.GetRequiredKeyedService<TimeProvider>(nameof(OrleansClocks));
}
