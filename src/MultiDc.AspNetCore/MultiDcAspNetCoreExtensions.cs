using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.AspNetCore.Caching;
using MultiDc.AspNetCore.Configuration;
using MultiDc.AspNetCore.DataProtection;
using MultiDc.AspNetCore.Singletons;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Integrations;
using MultiDc.Client.Locks;

namespace MultiDc.AspNetCore;

/// <summary>
/// Keeps the shared state of a web farm in MultiDc. Each part uses the host's client. If the host has none, it gets one from its
/// configuration, or from the file in <c>MultiDc:Orleans:SettingsFile</c>. Outside development, each part needs the application's name. A
/// host whose user lacks a permission does not start.
/// </summary>
public static class MultiDcAspNetCoreExtensions
{
    /// <summary>
    /// Registers <see cref="IDistributedCache"/> and <see cref="IBufferDistributedCache"/>, which sessions and HybridCache use. It replaces
    /// a cache that was registered before.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace must exist.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>, which is required outside
    /// development. Reads are linearizable, unless you set <see cref="MultiDcCacheOptions.MaxStaleness"/>.
    /// </para>
    /// </remarks>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the options.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddMultiDcCache(options => options.Application = "shop");
    /// builder.Services.AddSession();
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcCache(this IServiceCollection services, Action<MultiDcCacheOptions>? configure = null)
    {
        AddOptions(services, Options.DefaultName, configure);
        services.TryAddSingleton(static provider =>
        {
            var options = provider.GetRequiredService<IOptions<MultiDcCacheOptions>>().Value;
            return new MultiDcCache(options.KeyspaceIn(provider), options, TimeOf(provider), LoggerOf<MultiDcCache>(provider));
        });
        PermissionCheck.Add(services, static provider =>
        {
            var options = provider.GetRequiredService<IOptions<MultiDcCacheOptions>>().Value;
            return options.PermissionFor(provider, MultiDcCache.PrefixOf(options));
        });
        services.AddSingleton<IDistributedCache>(static provider => provider.GetRequiredService<MultiDcCache>());
        services.AddSingleton<IBufferDistributedCache>(static provider => provider.GetRequiredService<MultiDcCache>());
        return services;
    }

    /// <summary>
    /// Keeps the keys that protect cookies in MultiDc. Processes that start at the same moment get the same first key. The keys are not
    /// encrypted, unless you also call one of the methods <c>ProtectKeysWith</c>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Outside development, the application needs a name (<see cref="MultiDcApplicationOptions.Application"/>). It is also the default of
    /// <see cref="DataProtectionBuilderExtensions.SetApplicationName"/>. What was protected under ASP.NET Core's default, the application's
    /// folder, is still read.
    /// </para>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace must exist.
    /// </para>
    /// <para>Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>.</para>
    /// </remarks>
    /// <param name="builder">The result of <c>AddDataProtection</c>.</param>
    /// <param name="configure">Sets the options.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddDataProtection().PersistKeysToMultiDc(options => options.Application = "shop");
    /// </code>
    /// </example>
    public static IDataProtectionBuilder PersistKeysToMultiDc(
        this IDataProtectionBuilder builder, Action<MultiDcDataProtectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddOptions(builder.Services, Options.DefaultName, configure);
        PermissionCheck.Add(builder.Services, static provider =>
        {
            var options = provider.GetRequiredService<IOptions<MultiDcDataProtectionOptions>>().Value;
            var createsKeys = provider.GetRequiredService<IOptions<KeyManagementOptions>>().Value.AutoGenerateKeys;
            return options.PermissionFor(provider, MultiDcXmlRepository.PrefixOf(options.Application!)) with { Writes = createsKeys };
        });
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider, IOptions<MultiDcDataProtectionOptions>>(
            static (keys, provider, options) => keys.XmlRepository = new MultiDcXmlRepository(
                options.Value.KeyspaceIn(provider), options.Value.Application!, LoggerOf<MultiDcXmlRepository>(provider)));
        ApplicationName.AddTo(builder.Services);
        return builder;
    }

    /// <summary>
    /// Adds a hosted service that runs in one process of the application at a time, over all datacenters. It is stopped when its process
    /// loses the place, and another process then starts it.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Each start creates a new <typeparamref name="TService"/> in a new scope. If its constructor takes a
    /// <see cref="IHeldLock"/>, it gets the lock that holds the place, for writes that a paused process must not make.
    /// </para>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace must exist.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>, which is required outside
    /// development. If the process that runs the service fails, another one takes over after about 10 seconds
    /// (<see cref="MultiDcSingletonOptions.TimeToLive"/>).
    /// </para>
    /// </remarks>
    /// <typeparam name="TService">The service, usually a <see cref="BackgroundService"/>.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The service's name. Of all services with this name, one runs.</param>
    /// <param name="configure">Sets the options.</param>
    /// <exception cref="ArgumentException">The name is empty, or another service of this host has it.</exception>
    /// <example>
    /// <code>
    /// // Mailer is a BackgroundService of your application.
    /// builder.Services.AddMultiDcSingletonService&lt;Mailer>("mail");
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcSingletonService<TService>(
        this IServiceCollection services, string name, Action<MultiDcSingletonOptions>? configure = null)
        where TService : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (services.Any(service => service.ServiceType == typeof(SingletonRunner) && name.Equals(service.ServiceKey)))
        {
            throw new ArgumentException($"Two singleton services are named '{name}', and only one would run. Rename one.", nameof(name));
        }

        AddOptions(services, name, configure);
        PermissionCheck.Add(services, provider =>
        {
            var options = provider.GetRequiredService<IOptionsMonitor<MultiDcSingletonOptions>>().Get(name);
            var key = MultiDcLocks.KeyOf(SingletonRunner.LockNameOf(options, name));
            return options.PermissionFor(provider, SingletonRunner.PrefixOf(options)) with { Key = key };
        });
        services.AddKeyedSingleton(name, (provider, _) => new SingletonRunner(
            name,
            typeof(TService),
            provider,
            provider.GetRequiredService<IOptionsMonitor<MultiDcSingletonOptions>>().Get(name),
            TimeOf(provider),
            LoggerOf<SingletonRunner>(provider)));
        return services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<SingletonRunner>(name));
    }

    /// <summary>
    /// Adds the settings in the keys <c>APPLICATION/{config}/Section:Key</c>. They are loaded by this call, and again after each change
    /// while the host runs. The settings that one batch changes are reloaded together.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The host's services do not exist yet. So this call connects by itself, with the configuration that was added before it. The running
    /// host uses its own client.
    /// </para>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace must exist.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>, which is required outside
    /// development. The call waits up to 30 seconds for the settings, and then throws, unless you set
    /// <see cref="MultiDcConfigurationOptions.Optional"/>.
    /// </para>
    /// </remarks>
    /// <param name="builder">The host's builder.</param>
    /// <param name="configure">Sets the options.</param>
    /// <exception cref="InvalidOperationException">The settings cannot be read, and are not optional.</exception>
    /// <exception cref="FormatException">A setting is not text, or two differ only in case.</exception>
    /// <example>
    /// <code>
    /// builder.AddMultiDcConfiguration(options => options.Application = "shop");
    /// var host = builder.Configuration["Mail:Host"];   // the key shop/{config}/Mail:Host
    /// </code>
    /// </example>
    public static IHostApplicationBuilder AddMultiDcConfiguration(
        this IHostApplicationBuilder builder, Action<MultiDcConfigurationOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = ConfigurationOptionsOf(configure, builder);
        var settings = new MultiDcSettings(options);
        settings.LoadFirst(() => StartingClient.ReadAsync(builder, options, settings.ReadAtStartAsync));
        builder.Configuration.Add(new SettingsSource(() => settings));
        builder.Services.TryAddMultiDcClient();
        builder.Services.AddSingleton<IHostedService>(provider => new SettingsService(
            settings, options.ClientIn(provider), TimeOf(provider), LoggerOf<MultiDcSettings>(provider)));
        return builder;
    }

    /// <summary>
    /// Adds the same settings as <see cref="AddMultiDcConfiguration"/>, for a program without a host. They are reloaded until the
    /// configuration is disposed of.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a client, for example from <c>MultiDcConnection.ConnectAsync</c>, and the option
    /// <see cref="MultiDcApplicationOptions.Application"/>. The keyspace must exist.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>. <c>Build</c> waits up to 30 seconds for the settings, and then throws, unless you set
    /// <see cref="MultiDcConfigurationOptions.Optional"/>.
    /// </para>
    /// </remarks>
    /// <param name="builder">The configuration's builder.</param>
    /// <param name="client">The client. The caller disposes of it, after the configuration.</param>
    /// <param name="configure">Sets the options. It has no configuration to take the application's name from.</param>
    /// <param name="logger">Is told why settings cannot be reloaded.</param>
    /// <example>
    /// <code>
    /// var configuration = new ConfigurationBuilder().AddMultiDc(client, options => options.Application = "shop").Build();
    /// </code>
    /// </example>
    public static IConfigurationBuilder AddMultiDc(
        this IConfigurationBuilder builder, IMultiDcClient client, Action<MultiDcConfigurationOptions>? configure = null,
        ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        var options = ConfigurationOptionsOf(configure, null);
        return builder.Add(new SettingsSource(() => new SettingsWithoutHost(options, client, logger ?? NullLogger.Instance)));
    }

    private static void AddOptions<TOptions>(IServiceCollection services, string name, Action<TOptions>? configure)
        where TOptions : MultiDcApplicationOptions
    {
        services.TryAddMultiDcClient();
        services.AddOptions<TOptions>(name)
            .Configure(options => configure?.Invoke(options))
            .PostConfigure<IServiceProvider>(static (options, provider) =>
                options.Complete(provider.GetService<IConfiguration>(), provider.GetService<IHostEnvironment>()))
            .ValidateOnStart();
        services.AddSingleton<IValidateOptions<TOptions>>(new OptionRules<TOptions>(name, static options => options.Problems()));
    }

    private static MultiDcConfigurationOptions ConfigurationOptionsOf(
        Action<MultiDcConfigurationOptions>? configure, IHostApplicationBuilder? host)
    {
        var options = new MultiDcConfigurationOptions();
        configure?.Invoke(options);
        options.Complete(host?.Configuration, host?.Environment);
        return options.Problems().ToArray() is { Length: > 0 } problems
            ? throw new OptionsValidationException(Options.DefaultName, typeof(MultiDcConfigurationOptions), problems)
            : options;
    }

    private static TimeProvider TimeOf(IServiceProvider provider) => provider.GetService<TimeProvider>() ?? TimeProvider.System;

    private static ILogger LoggerOf<T>(IServiceProvider provider) => provider.GetService<ILogger<T>>() ?? NullLogger<T>.Instance;
}
