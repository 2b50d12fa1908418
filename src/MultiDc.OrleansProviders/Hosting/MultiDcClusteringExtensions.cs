using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.Client.Clocks;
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
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>, and an application name in
    /// <c>MultiDc:Application</c>. Create a separate keyspace for membership with <c>multidc keyspace create</c>, so that it stays
    /// available when the shards of grain state are busy or full.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, which grain state uses too, so set <see cref="MultiDcProviderOptions.Keyspace"/>. A starting
    /// silo keeps trying to reach MultiDc for one minute.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// // First run: multidc keyspace create shop-cluster --purpose membership
    /// builder.UseOrleans(silo => silo.UseMultiDcClustering(options => options.Keyspace = "shop-cluster"));
    /// </code>
    /// </example>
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
            OrleansClocks.AddTo<ISiloLifecycle, DevelopmentClusterMembershipOptions>(
                services, static development => development.PrimarySiloEndpoint is not null);
        });

    /// <summary>Finds the cluster's gateways in its membership table in MultiDc.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace, the
    /// application name and Orleans' <c>ClusterId</c> must be the same as in the silos.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>. A starting client keeps trying to
    /// reach MultiDc for one minute.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleansClient(client => client.UseMultiDcClustering(options => options.Keyspace = "shop-cluster"));
    /// </code>
    /// </example>
    public static IClientBuilder UseMultiDcClustering(this IClientBuilder builder) =>
        builder.UseMultiDcClustering(static (MultiDcClusteringOptions _) => { });

    /// <inheritdoc cref="UseMultiDcClustering(IClientBuilder)"/>
    public static IClientBuilder UseMultiDcClustering(this IClientBuilder builder, Action<MultiDcClusteringOptions> configureOptions) =>
        builder.UseMultiDcClustering(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcClustering(IClientBuilder)"/>
    public static IClientBuilder UseMultiDcClustering(
        this IClientBuilder builder, Action<OptionsBuilder<MultiDcClusteringOptions>> configureOptions) =>
        builder.ConfigureServices(services => AddStore(services, configureOptions)
            .AddSingleton<IGatewayListProvider, MultiDcGatewayListProvider>()
            .TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, GatewayWatch>()));

    private static IServiceCollection AddStore(IServiceCollection services, Action<OptionsBuilder<MultiDcClusteringOptions>> configure)
    {
        services.AddProvider("clustering", Options.DefaultName, configure);
        services.TryAddSingleton<ClusterStore>();
        return services.ConfigureFormatter<MultiDcClusteringOptions>();
    }
}
