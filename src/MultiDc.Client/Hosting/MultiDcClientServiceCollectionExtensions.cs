using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;
using MultiDc.Routing;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>Adds MultiDc to an application that belongs to no Orleans cluster, such as a web app.</summary>
public static class MultiDcClientServiceCollectionExtensions
{
    /// <summary>
    /// Registers <see cref="IMultiDcClient"/> with Orleans clients of its own, one for each gateway of every datacenter. It starts even if
    /// datacenters are down. It prefers <see cref="MultiDcTopologyOptions.Datacenter"/>, switches to another datacenter within two seconds
    /// if that one fails, and returns to it later. If this process is a silo with MultiDc, it already has a client. That client then uses
    /// these options, and the silo's connections.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: outside development, the configuration must list the gateways of at least one datacenter. They do not have to be
    /// reachable at startup.
    /// </para>
    /// <para>
    /// Defaults: without any settings, the client connects to a running <c>multidc playground</c>, or else to <c>127.0.0.1:30000</c>. Calls
    /// time out after 10 seconds. This overload adds no health check.
    /// </para>
    /// </remarks>
    /// <param name="services">The application's services.</param>
    /// <param name="configuration">
    /// The configuration with the section <c>MultiDc</c>, or else <c>ConnectionStrings:multidc</c>. Without either, and without datacenters
    /// from the code, the client connects to the local silo.
    /// </param>
    /// <param name="configure">Overrides the section.</param>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <example>
    /// <code>
    /// // "ConnectionStrings": { "multidc": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
    /// builder.Services.AddMultiDcClient(builder.Configuration);
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcClient(this IServiceCollection services, IConfiguration configuration, Action<MultiDcClientOptions>? configure = null)
    {
        if (services.HostsMultiDc())
        {
            var own = new MultiDcClientOptions();
            var ignored = ClientSection.Bind(configuration, own);
            LastWord.Configure(own, configure);
            MultiDcClientServices.ConfigureInSilo(services, own, ignored);
            return services;
        }

        SettingsFile.Import(configuration);
        var options = ClientConfiguration.OfDefault(configuration, configure);
        MultiDcClientServices.RequireOutside(options);
        MultiDcClientServices.Add(services, options, options.Ignored, static _ => null);
        return services;
    }

    /// <summary>
    /// Adds a further client: <see cref="IMultiDcClient"/>, <see cref="IMultiDcLocks"/> and <see cref="MultiDcLocks"/> as keyed services,
    /// and a health check that is called <c>multidc_</c> and the key. It shares nothing with other clients.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: each client needs its own key, and the gateways of at least one datacenter.</para>
    /// <para>Defaults: the client prefers the first datacenter in the connection string. Calls time out after 10 seconds.</para>
    /// </remarks>
    /// <param name="services">The application's services.</param>
    /// <param name="serviceKey">The key.</param>
    /// <param name="connectionString">See <see cref="MultiDcClientOptions.Parse"/>.</param>
    /// <param name="configure">Overrides the connection string.</param>
    /// <exception cref="OptionsValidationException">The options are not valid, or the key is in use.</exception>
    /// <example>
    /// <code>
    /// builder.Services.AddKeyedMultiDcClient("archive", "Gateways=vault=vault.example:30000");
    /// var archive = builder.Build().Services.GetRequiredKeyedService&lt;IMultiDcClient>("archive");
    /// </code>
    /// </example>
    public static IServiceCollection AddKeyedMultiDcClient(
        this IServiceCollection services, object serviceKey, string connectionString, Action<MultiDcClientOptions>? configure = null)
    {
        var options = MultiDcClientOptions.Parse(connectionString);
        LastWord.Configure(options, configure);
        return services.AddKeyedMultiDcClient(serviceKey, options);
    }

    /// <inheritdoc cref="AddKeyedMultiDcClient(IServiceCollection, object, string, Action{MultiDcClientOptions})"
    ///     path="/*[not(self::param)]"/>
    /// <param name="services">The application's services.</param>
    /// <param name="serviceKey">The key.</param>
    /// <param name="options">The options, for example from <see cref="MultiDcClientOptions.Read"/>. Do not change them afterwards.</param>
    public static IServiceCollection AddKeyedMultiDcClient(this IServiceCollection services, object serviceKey, MultiDcClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(serviceKey);
        ArgumentNullException.ThrowIfNull(options);
        MultiDcClientServices.RequireOutside(options);
        var name = $"{serviceKey}";
        if (services.Any(service => !service.IsKeyedService && service.ImplementationInstance is KeyedClientName known
            && known.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            throw MultiDcClientServices.Invalid($"there is already a client with the key '{name}'. Give each client a key of its own");
        }

        services.AddSingleton(new KeyedClientName(name));
        services.AddKeyedSingleton(serviceKey, (provider, _) => SeparateClient.In(provider, options, name));
        services.AddKeyedSingleton(serviceKey, static (provider, key) => provider.GetRequiredKeyedService<SeparateClient>(key).Client);
        services.AddKeyedSingleton(serviceKey, static (provider, key) => new MultiDcLocks(
            provider.GetRequiredKeyedService<IMultiDcClient>(key),
            provider.GetService<TimeProvider>() ?? TimeProvider.System,
            Random.Shared.NextDouble));
        services.AddKeyedSingleton(serviceKey, static (provider, key) => provider.GetRequiredKeyedService<MultiDcLocks>(key).WithoutGuards());
        MultiDcHealthChecksBuilderExtensions.TryAdd(services, $"multidc_{name}", provider =>
            MultiDcHealthChecksBuilderExtensions.Create(provider.GetRequiredKeyedService<SeparateClient>(serviceKey).Services));
        return services;
    }
}
