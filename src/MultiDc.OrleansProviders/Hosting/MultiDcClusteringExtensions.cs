using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Orleans.Hosting;

/// <summary>Lets silos and clients find each other through MultiDc.</summary>
public static class MultiDcClusteringExtensions
{
    /// <summary>Keeps the cluster's membership table in MultiDc. Other silos must host MultiDc, not those of this cluster.</summary>
    public static ISiloBuilder UseMultiDcClustering(this ISiloBuilder builder) =>
        builder.UseMultiDcClustering(static (MultiDcClusteringOptions _) => { });

    /// <inheritdoc cref="UseMultiDcClustering(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcClustering(this ISiloBuilder builder, Action<MultiDcClusteringOptions> configureOptions) =>
        builder.UseMultiDcClustering(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcClustering(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcClustering(
        this ISiloBuilder builder, Action<OptionsBuilder<MultiDcClusteringOptions>> configureOptions) =>
        builder.ConfigureServices(services =>
        {
            AddStore(services, configureOptions).AddSingleton<IMembershipTable, MultiDcMembershipTable>();
            OrleansClocks.AddTo(services);
        });

    /// <summary>Finds the cluster's gateways in its membership table in MultiDc.</summary>
    public static IClientBuilder UseMultiDcClustering(this IClientBuilder builder) =>
        builder.UseMultiDcClustering(static (MultiDcClusteringOptions _) => { });

    /// <inheritdoc cref="UseMultiDcClustering(IClientBuilder)"/>
    public static IClientBuilder UseMultiDcClustering(this IClientBuilder builder, Action<MultiDcClusteringOptions> configureOptions) =>
        builder.UseMultiDcClustering(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcClustering(IClientBuilder)"/>
    public static IClientBuilder UseMultiDcClustering(
        this IClientBuilder builder, Action<OptionsBuilder<MultiDcClusteringOptions>> configureOptions) =>
        builder.ConfigureServices(services =>
            AddStore(services, configureOptions).AddSingleton<IGatewayListProvider, MultiDcGatewayListProvider>());

    private static IServiceCollection AddStore(IServiceCollection services, Action<OptionsBuilder<MultiDcClusteringOptions>> configure)
    {
        services.AddProvider("clustering", Options.DefaultName, configure);
        services.TryAddSingleton<ClusterStore>();
        return services.ConfigureFormatter<MultiDcClusteringOptions>();
    }
}
