using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.SecondClusters;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Adds grain storage in MultiDc to a silo.</summary>
public static class MultiDcGrainStorageExtensions
{
    /// <summary>Keeps the state of grains in MultiDc, unless they name another storage.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters. If there are several, call <c>UseMultiDcGlobalGrains</c> too, or the second one does not start.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the host's MultiDc client. State is stored as JSON, and a write is refused if data would
    /// be lost when the state is read back.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo.UseLocalhostClustering().UseMultiDc().AddMultiDcGrainStorageAsDefault());
    /// </code>
    /// </example>
    public static ISiloBuilder AddMultiDcGrainStorageAsDefault(this ISiloBuilder builder) =>
        builder.AddMultiDcGrainStorageAsDefault(static (MultiDcStorageOptions _) => { });

    /// <inheritdoc cref="AddMultiDcGrainStorageAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder AddMultiDcGrainStorageAsDefault(this ISiloBuilder builder, Action<MultiDcStorageOptions> configureOptions) =>
        builder.AddMultiDcGrainStorageAsDefault(options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainStorageAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder AddMultiDcGrainStorageAsDefault(
        this ISiloBuilder builder, Action<OptionsBuilder<MultiDcStorageOptions>> configureOptions) =>
        builder.AddMultiDcGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configureOptions);

    /// <summary>Adds a grain storage in MultiDc. Streams keep their subscriptions in the one named <c>PubSubStore</c>.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters. If there are several, call <c>UseMultiDcGlobalGrains</c> too, or the second one does not start.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the host's MultiDc client. State is stored as JSON, and a write is refused if data would
    /// be lost when the state is read back.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// // For state with [PersistentState("cart", "carts")]. First run: multidc keyspace create shop-state
    /// builder.UseOrleans(silo => silo.AddMultiDcGrainStorage("carts", options => options.Keyspace = "shop-state"));
    /// </code>
    /// </example>
    public static ISiloBuilder AddMultiDcGrainStorage(this ISiloBuilder builder, string name) =>
        builder.AddMultiDcGrainStorage(name, static (MultiDcStorageOptions _) => { });

    /// <inheritdoc cref="AddMultiDcGrainStorage(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcGrainStorage(
        this ISiloBuilder builder, string name, Action<MultiDcStorageOptions> configureOptions) =>
        builder.AddMultiDcGrainStorage(name, options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainStorage(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcGrainStorage(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<MultiDcStorageOptions>> configureOptions) =>
        builder.ConfigureServices(services => services.AddMultiDcGrainStorage(name, configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainStorageAsDefault(ISiloBuilder)"/>
    public static IServiceCollection AddMultiDcGrainStorageAsDefault(this IServiceCollection services) =>
        services.AddMultiDcGrainStorageAsDefault(static (MultiDcStorageOptions _) => { });

    /// <inheritdoc cref="AddMultiDcGrainStorageAsDefault(ISiloBuilder)"/>
    public static IServiceCollection AddMultiDcGrainStorageAsDefault(
        this IServiceCollection services, Action<MultiDcStorageOptions> configureOptions) =>
        services.AddMultiDcGrainStorageAsDefault(options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainStorageAsDefault(ISiloBuilder)"/>
    public static IServiceCollection AddMultiDcGrainStorageAsDefault(
        this IServiceCollection services, Action<OptionsBuilder<MultiDcStorageOptions>> configureOptions) =>
        services.AddMultiDcGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configureOptions);

    /// <inheritdoc cref="AddMultiDcGrainStorage(ISiloBuilder, string)"/>
    public static IServiceCollection AddMultiDcGrainStorage(this IServiceCollection services, string name) =>
        services.AddMultiDcGrainStorage(name, static (MultiDcStorageOptions _) => { });

    /// <inheritdoc cref="AddMultiDcGrainStorage(ISiloBuilder, string)"/>
    public static IServiceCollection AddMultiDcGrainStorage(
        this IServiceCollection services, string name, Action<MultiDcStorageOptions> configureOptions) =>
        services.AddMultiDcGrainStorage(name, options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainStorage(ISiloBuilder, string)"/>
    public static IServiceCollection AddMultiDcGrainStorage(
        this IServiceCollection services, string name, Action<OptionsBuilder<MultiDcStorageOptions>> configureOptions)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        services.AddProvider($"grain storage '{name}'", name, configureOptions);
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, CopyGapWarning>());
        services.ConfigureNamedOptionForLogging<MultiDcStorageOptions>(name);
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<MultiDcStorageOptions>, DefaultStorageProviderSerializerOptionsConfigurator<MultiDcStorageOptions>>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, StorageCallFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureGrainContextProvider, StorageCallFilter>());
        services.AddOrderedDeactivation();
        services.AddClusterAdmission();
        services.TryAddSingleton<GrainIndexes>();
        services.TryAddSingleton<IGrainQueries, GrainQueries>();
        return services.AddGrainStorage(
            name, static (provider, name) => new MultiDcGrainStorage(provider, provider.OptionsOf<MultiDcStorageOptions>(name)));
    }
}
