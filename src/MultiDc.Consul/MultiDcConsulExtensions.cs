using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using MultiDc.Client.Hosting;
using MultiDc.Consul.Discovery;

namespace MultiDc.Consul;

/// <summary>Consul's HTTP API and service discovery, for an application's own host.</summary>
public static class MultiDcConsulExtensions
{
    /// <summary>
    /// Serves Consul's HTTP API under <c>/v1</c>. Without enforced rights it serves only this machine. The host's client needs the right to
    /// write the whole keyspace, and creates it if it may.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: call <c>AddMultiDcClient</c> or <c>UseMultiDc</c> first. If your datacenters run on more than one machine, set
    /// <see cref="MultiDcConsulOptions.HostAddress"/>.
    /// </para>
    /// <para>
    /// Defaults: the keyspace is <c>consul</c>. If it does not exist, it is created with the single shard that it needs. Calls to MultiDc
    /// time out after 3 seconds. HTTP and TCP checks are refused until you set <see cref="MultiDcConsulOptions.CheckNetworks"/>.
    /// </para>
    /// </remarks>
    /// <param name="endpoints">The application. It must have a MultiDc client.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="OptionsValidationException">The options are not valid.</exception>
    /// <example>
    /// <code>
    /// app.MapMultiDcConsul(options => options.HostAddress = "10.1.0.5");
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder MapMultiDcConsul(
        this IEndpointRouteBuilder endpoints, Action<MultiDcConsulOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var (services, options) = (endpoints.ServiceProvider, Configured(configure));
        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        var client = options.ServiceKey is { Length: > 0 } key ? services.GetMultiDcClient(key)
            : services.GetService<IMultiDcClient>()
                ?? throw new InvalidOperationException("MapMultiDcConsul needs a client: call AddMultiDcClient first");
        var gateway = new ConsulGateway(
            client, options, TimeOf(services), services.GetRequiredService<ILoggerFactory>(), services.GetService<IMeterFactory>(),
            lifetime.ApplicationStopping);
        lifetime.ApplicationStarted.Register(() =>
            gateway.Start(services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses.FirstOrDefault()));
        lifetime.ApplicationStopped.Register(gateway.Dispose);
        return endpoints.Map("/v1/{**path}", gateway.ServeAsync).WithDisplayName("Consul's HTTP API");
    }

    /// <summary>
    /// Lets <c>Microsoft.Extensions.ServiceDiscovery</c> find the healthy instances of a service: those of the local datacenter, or else
    /// the others. Names with a dot, and names that are not registered, are left to the configuration and to DNS.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. If permissions are enforced,
    /// the application needs <c>read</c> on the prefix <c>service/NAME/</c> of each service that it calls.
    /// </para>
    /// <para>
    /// Defaults: the keyspace is <c>consul</c>, and calls to MultiDc time out after 3 seconds. An HTTP client uses discovery only if you
    /// call <c>AddServiceDiscovery</c> on it.
    /// </para>
    /// </remarks>
    /// <param name="services">The application's services. If they have no MultiDc client, one is made from the configuration.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="OptionsValidationException">The options are not valid.</exception>
    /// <example>
    /// <code>
    /// builder.Services.AddMultiDcServiceDiscovery();
    /// builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orders")).AddServiceDiscovery();
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcServiceDiscovery(
        this IServiceCollection services, Action<MultiDcRegistryOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = Configured(configure);

        // Providers are asked in this order, and the last of the usual ones always has an answer.
        services.Insert(0, ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(provider =>
            ActivatorUtilities.CreateInstance<EndpointProviders>(provider, StoreOf(provider, options))));
        return services.TryAddMultiDcClient().AddServiceDiscovery();
    }

    /// <summary>
    /// Registers the application as an instance of a service while it runs. Its status is that of its health checks, and without any it is
    /// healthy. It deregisters before its server stops.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. If permissions are enforced,
    /// the application needs <c>write</c> on the prefix <c>service/NAME/</c>.
    /// </para>
    /// <para>
    /// Defaults: the keyspace is <c>consul</c>. If it does not exist, it is created with the single shard that it needs. The instance
    /// registers the address and port on which its server listens, or the machine name if it listens on all addresses. It becomes critical
    /// 10 seconds after its process fails.
    /// </para>
    /// </remarks>
    /// <param name="services">The application's services. If they have no MultiDc client, one is made from the configuration.</param>
    /// <param name="name">The name of the service.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="OptionsValidationException">The options are not valid.</exception>
    /// <example>
    /// <code>
    /// builder.Services.AddMultiDcService("orders", options => options.Tags.Add("v2"));
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcService(
        this IServiceCollection services, string name, Action<MultiDcServiceOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var options = Configured(configure);
        services.TryAddMultiDcClient().AddHealthChecks();
        return services.AddSingleton<IHostedService>(provider =>
            ActivatorUtilities.CreateInstance<SelfRegistration>(provider, name, options, StoreOf(provider, options), TimeOf(provider)));
    }

    /// <summary>Returns the registered instances of all datacenters, ordered by service and datacenter, whatever their status is.</summary>
    /// <param name="client">The client. It needs the right to read <c>service/</c>, or <c>service/NAME/</c>.</param>
    /// <param name="name">The service. Null: all.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="timeout">The time limit for each page. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">The read was not served.</exception>
    public static Task<IReadOnlyList<ServiceInstance>> ListServicesAsync(
        this IMultiDcClient client, string? name = null, string keyspace = "consul", TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        ServiceInstance.ListAsync(client ?? throw new ArgumentNullException(nameof(client)), name, keyspace, timeout, cancellationToken);

    private static T Configured<T>(Action<T>? configure)
        where T : MultiDcRegistryOptions, new()
    {
        var options = new T();
        configure?.Invoke(options);
        options.Validate();
        return options;
    }

    private static Store StoreOf(IServiceProvider services, MultiDcRegistryOptions options) =>
        new(services.GetMultiDcClient(options.ServiceKey), options.Keyspace, options.RequestTimeout);

    private static TimeProvider TimeOf(IServiceProvider services) => services.GetService<TimeProvider>() ?? TimeProvider.System;
}
