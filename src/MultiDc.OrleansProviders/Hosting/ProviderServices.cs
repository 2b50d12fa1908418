using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Ports;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Registers what every provider needs.</summary>
internal static class ProviderServices
{
    /// <param name="services">The services of a silo or client.</param>
    /// <param name="title">What messages call the provider.</param>
    /// <param name="name">The name of its options.</param>
    /// <param name="configure">Sets them.</param>
    public static void AddProvider<TOptions>(
        this IServiceCollection services, string title, string name, Action<OptionsBuilder<TOptions>> configure)
        where TOptions : MultiDcProviderOptions, new()
    {
        ArgumentNullException.ThrowIfNull(configure);
        OrleansPackages.Check.Run(services);
        configure(services.AddOptions<TOptions>(name));
        services.TryAddMultiDcClient();
        ApplicationConnections.AddTo(services);
        services.AddMetrics().TryAddSingleton<ProviderMetrics>();
        services.TryAddSingleton<ProviderQueues>();
        services.TryAddSingleton<GrainStorage.KnownStates>();
        services.AddTransient<IConfigurationValidator>(provider =>
            new ProviderValidator(provider, provider.OptionsOf<TOptions>(name), title, name));
    }

    /// <summary>For providers that grains use while they are deactivated.</summary>
    public static void AddOrderedDeactivation(this IServiceCollection services)
    {
        if (services.All(static service => service.ServiceType != typeof(GrainsBeforeReplicas)))
        {
            services.AddSingleton<GrainsBeforeReplicas>();
            services.AddSingleton<IConfigureGrainContextProvider>(static provider => provider.GetRequiredService<GrainsBeforeReplicas>());
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
                static provider => provider.GetRequiredService<GrainsBeforeReplicas>());
        }
    }

    public static TOptions OptionsOf<TOptions>(this IServiceProvider services, string name) =>
        services.GetRequiredService<IOptionsMonitor<TOptions>>().Get(name);
}
