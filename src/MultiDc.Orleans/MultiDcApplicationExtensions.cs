using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansApplications;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains.Health;
using MultiDc.OrleansStreams;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Providers;
using Orleans.Storage;
using Orleans.Streams;

namespace Orleans.Hosting;

/// <summary>Runs an Orleans application in all datacenters as one.</summary>
public static class MultiDcApplicationExtensions
{
    private const string HealthCheck = "multidc";

    /// <summary>
    /// Adds clustering, default grain storage, reminders, global grains, a stream provider and health checks, and makes the silo wait for
    /// MultiDc when it starts.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: in production, the keyspaces and settings from <c>multidc app create</c>. Without settings, the silo uses
    /// <c>multidc playground</c> or <c>multidc run</c> on this machine, and creates its keyspaces there.
    /// </para>
    /// <para>
    /// Defaults: all grain classes are global, and the stream provider is named <c>events</c>. Orleans' <c>ClusterId</c> consists of the
    /// name and the datacenter, as in <c>shop-east</c>. Providers that were added earlier, in code or in the configuration, are kept.
    /// With a MultiDc certificate, Orleans' ports require mutual TLS, and admit only administrators and the application's own users.
    /// </para>
    /// </remarks>
    /// <param name="builder">The silo. It must not call <c>UseMultiDc</c>.</param>
    /// <param name="name">The application's name, which must be the same in all datacenters.</param>
    /// <exception cref="OrleansConfigurationException">A setting is wrong.</exception>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo.UseMultiDcApplication("shop"));
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDcApplication(this ISiloBuilder builder, string name) =>
        builder.UseMultiDcApplication(name, static _ => { });

    /// <inheritdoc cref="UseMultiDcApplication(ISiloBuilder, string)"/>
    public static ISiloBuilder UseMultiDcApplication(
        this ISiloBuilder builder, string name, Action<MultiDcApplicationOptions> configureOptions)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        var settings = AddShared(services, builder.Configuration, name, configureOptions);
        AddStateDefaults(services, settings);

        // It must run before Orleans chooses an address.
        services.Insert(0, ServiceDescriptor.Singleton<IPostConfigureOptions<EndpointOptions>, DevelopmentAddress>());
        if (!Has<IMembershipTable>(services))
        {
            builder.UseMultiDcClustering();
        }

        if (!Has<IGrainStorage>(services, ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME))
        {
            builder.AddMultiDcGrainStorageAsDefault();
        }

        if (!Has<IReminderTable>(services))
        {
            builder.UseMultiDcReminderService();
        }

        if (NeedsStreams(services, settings))
        {
            builder.AddMultiDcStreams(settings.Options.StreamProvider);
        }

        return builder.UseMultiDcGlobalGrains().WaitForMultiDc();
    }

    /// <summary>Lets this client find the silos of its datacenter, call global grains, and use the application's streams.</summary>
    /// <remarks>
    /// <para>Prerequisites: in production, the settings that <c>multidc app create</c> has written for the web tier.</para>
    /// <para>Defaults: the client connects to the cluster of its own datacenter, and has the stream provider <c>events</c>.</para>
    /// </remarks>
    /// <param name="builder">The Orleans client.</param>
    /// <param name="name">The application's name, as in its silos.</param>
    /// <exception cref="OrleansConfigurationException">A setting is wrong.</exception>
    /// <example>
    /// <code>
    /// builder.UseOrleansClient(client => client.UseMultiDcApplication("shop"));
    /// </code>
    /// </example>
    public static IClientBuilder UseMultiDcApplication(this IClientBuilder builder, string name) =>
        builder.UseMultiDcApplication(name, static _ => { });

    /// <inheritdoc cref="UseMultiDcApplication(IClientBuilder, string)"/>
    public static IClientBuilder UseMultiDcApplication(
        this IClientBuilder builder, string name, Action<MultiDcApplicationOptions> configureOptions)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var settings = AddShared(builder.Services, builder.Configuration, name, configureOptions);
        AddDefaults<MultiDcGlobalGrainOptions>(builder.Services, name, settings.Layout.Keyspace);
        if (!Has<IGatewayListProvider>(builder.Services))
        {
            builder.UseMultiDcClustering();
        }

        if (NeedsStreams(builder.Services, settings))
        {
            builder.AddMultiDcStreams(settings.Options.StreamProvider);
        }

        return builder.UseMultiDcGlobalGrains();
    }

    private static ApplicationSettings AddShared(
        IServiceCollection services, IConfiguration configuration, string name, Action<MultiDcApplicationOptions> configure)
    {
        if (Has<ApplicationSettings>(services))
        {
            throw ApplicationSettings.Refuse("it is called twice, but a process belongs to one application");
        }

        if (services.HostsMultiDc())
        {
            throw ApplicationSettings.Refuse("it connects to MultiDc in other processes, so remove the call to UseMultiDc()");
        }

        var settings = ApplicationSettings.Read(name, configuration, configure);
        services.TryAddMultiDcClient().AddSingleton(settings).AddHostedService<StartupCheck>();
        AddDefaults<MultiDcClusteringOptions>(services, name, settings.Layout.MembershipKeyspace);
        services.AddOptions<ClusterOptions>().PostConfigure<IServiceProvider>((cluster, provider) =>
        {
            if (cluster.ClusterId == ClusterOptions.DefaultClusterId && string.IsNullOrEmpty(configuration["Orleans:ClusterId"]))
            {
                settings.HasDerivedClusterId = true;
                cluster.ClusterId = provider.GetMultiDcClient().Links is { } links ? $"{name}-{links.Local}" : name;
            }
        });
        AddHealthCheck(services);
        return settings;
    }

    private static void AddStateDefaults(IServiceCollection services, ApplicationSettings settings)
    {
        var layout = settings.Layout;
        AddDefaults<MultiDcStorageOptions>(services, layout.Name, layout.Keyspace);
        AddDefaults<MultiDcReminderTableOptions>(services, layout.Name, layout.ReminderKeyspace);
        AddDefaults<MultiDcGrainDirectoryOptions>(services, layout.Name, layout.MembershipKeyspace);
        ConfigureFirst<MultiDcStreamOptions>(services, options => options.Application = layout.Name);
        ConfigureFirst<MultiDcGlobalGrainOptions>(services, options =>
        {
            options.AllApplicationGrains = settings.Options.AllApplicationGrains;
            options.FollowCallers = settings.Options.FollowCallers;
            options.FollowCallersOfStoredGrains = true;
            options.LeaseTime = settings.Options.LeaseTime ?? options.LeaseTime;
        });
        services.AddSingleton<IPostConfigureOptions<MultiDcGlobalGrainOptions>, RelayDefaults>();
    }

    private static void AddDefaults<TOptions>(IServiceCollection services, string application, string keyspace)
        where TOptions : MultiDcProviderOptions => ConfigureFirst<TOptions>(services, options =>
    {
        options.Application = application;
        options.Keyspace = keyspace;
    });

    // It applies to providers of every name, and comes first, so that the application's own settings win.
    private static void ConfigureFirst<TOptions>(IServiceCollection services, Action<TOptions> configure)
        where TOptions : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<TOptions>>(new ConfigureNamedOptions<TOptions>(null, configure)));

    // ASP.NET Core refuses two checks with one name, and the application or its MultiDc client may add this one too.
    private static void AddHealthCheck(IServiceCollection services)
    {
        const string OwnName = "multidc-application";
        services.AddHealthChecks().AddMultiDc(OwnName, tags: [HealthCheck])
            .Add(new(GrainHealthCheck.Name, static provider => new GrainHealthCheck(provider), null, [HealthCheck]));
        services.PostConfigure<HealthCheckServiceOptions>(static options =>
        {
            var own = options.Registrations.Single(static one => one.Name == OwnName);
            if (options.Registrations.Any(static one => one.Name.Equals(HealthCheck, StringComparison.OrdinalIgnoreCase)))
            {
                options.Registrations.Remove(own);
            }
            else
            {
                own.Name = HealthCheck;
            }
        });
    }

    private static bool NeedsStreams(IServiceCollection services, ApplicationSettings settings) =>
        !string.IsNullOrEmpty(settings.Options.StreamProvider) && services.All(static one => one.ServiceType != typeof(IStreamProvider));

    private static bool Has<TService>(IServiceCollection services, string? key = null) =>
        services.Any(one => one.ServiceType == typeof(TService) && Equals(one.ServiceKey, key));
}
