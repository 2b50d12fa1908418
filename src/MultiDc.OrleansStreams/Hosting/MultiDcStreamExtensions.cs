using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Hosting;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Hosting;

/// <summary>Adds durable streams that span all clusters of an application.</summary>
public static class MultiDcStreamExtensions
{
    /// <summary>Adds a stream provider that stores its events and subscriptions in MultiDc. It needs no <c>PubSubStore</c>.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters. Use the same provider name and options in every silo. Silos of different clusters must reach each other's relay port,
    /// as for global grains. If you take backups, enable transactions on the keyspace, so that a backup captures streams and their
    /// consumers at the same moment.
    /// </para>
    /// <para>
    /// Defaults: the application name, keyspace and connection of global grains, which default to those of the default grain storage.
    /// Events can be replayed for one hour. Producers wait when a subscriber is 64 MiB behind, and an event whose handler throws is retried
    /// until it succeeds. No event is deleted before its delivery. This call does not make your own grains global.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo
    ///     .AddMultiDcGrainStorageAsDefault()
    ///     .AddMultiDcStreams("events", options => options.Retention = TimeSpan.FromHours(6)));
    /// </code>
    /// </example>
    public static ISiloBuilder AddMultiDcStreams(this ISiloBuilder builder, string name) =>
        builder.AddMultiDcStreams(name, static (MultiDcStreamOptions _) => { });

    /// <inheritdoc cref="AddMultiDcStreams(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcStreams(this ISiloBuilder builder, string name, Action<MultiDcStreamOptions> configureOptions) =>
        builder.AddMultiDcStreams(name, options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcStreams(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcStreams(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<MultiDcStreamOptions>> configureOptions)
    {
        ArgumentNullException.ThrowIfNull(configureOptions);
        var services = builder.AddStreaming().AddLeaseAndRelay().Services;
        configureOptions(services.AddOptions<MultiDcStreamOptions>(name));
        if (!TryAddProvider<SiloMessagingOptions>(services, name))
        {
            return builder;
        }

        // UseMultiDcGlobalGrains resets the flag in a later step of the configuration.
        services.Configure<MultiDcGlobalGrainOptions>(options =>
        {
            options.StreamProviders.Add(name);
            options.IsOnlyForStreams = true;
        });
        services.AddOptions<OwnershipOptions>()
            .PostConfigure<IServiceProvider>((place, provider) => OptionRules.ChoosePlace(place, provider, services, name));
        services.AddTransient<IConfigurationValidator>(provider => new OptionRules.Validator(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new Lifecycle(provider, name));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, OutboxFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, ConsumerRecorder>());
        services.TryAddSingleton<ConsumerDirectory>();
        services.TryAddSingleton<WorkerDeliveries>();
        services.TryAddSingleton(static provider => new StreamKeyspace(
            provider, provider.GetRequiredService<OwnershipOptions>(), provider.GetRequiredService<ProviderMetrics>(),
            TimeProvider.System));
        services.TryAddSingleton<StateOutboxFactory>(static provider => grain =>
            new GrainOutbox(grain.GrainId, grain.GetComponent<Ownership>()?.Revision ?? 0, provider.GetRequiredService<StreamKeyspace>()));
        services.AddOrderedDeactivation();
        services.TryAddSingleton<GrainStates>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureGrainContextProvider, GrainStates>());
        services.TryAddKeyedTransient<IGrainExtension>(
            typeof(IStreamExtension),
            static (provider, _) => new GrainConsumer(provider.GetRequiredService<IGrainContextAccessor>().GrainContext));
        return builder;
    }

    /// <summary>Lets this client use the silos' stream provider with this name. The client needs no access to MultiDc.</summary>
    /// <remarks>
    /// <para>Prerequisites: the silos must call <c>AddMultiDcStreams</c> with the same name.</para>
    /// <para>Defaults: the client has no options. This call includes <c>UseMultiDcGlobalGrains</c>.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleansClient(client => client.UseLocalhostClustering().AddMultiDcStreams("events"));
    /// </code>
    /// </example>
    public static IClientBuilder AddMultiDcStreams(this IClientBuilder builder, string name)
    {
        var services = builder.AddStreaming().UseMultiDcGlobalGrains().Services;
        if (TryAddProvider<ClientMessagingOptions>(services, name))
        {
            services.AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>>(provider => new Lifecycle(provider, name));
        }

        return builder;
    }

    private static bool TryAddProvider<TMessaging>(IServiceCollection services, string name)
        where TMessaging : MessagingOptions
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, StreamLimits.ProviderNameLength);
        var existing = services.Where(static one => one.ServiceType == typeof(DurableStreamProvider)).ToList();
        if (existing.Exists(one => name.Equals(one.ServiceKey)))
        {
            return false;
        }

        if (existing.Count == 0)
        {
            AddSharedServices(services);
        }

        services.AddKeyedSingleton(
            name, (provider, _) => new DurableStreamProvider(provider, name, provider.GetRequiredService<IOptions<TMessaging>>().Value));
        services.AddKeyedSingleton<IStreamProvider>(
            name, static (provider, key) => provider.GetRequiredKeyedService<DurableStreamProvider>(key));
        return true;
    }

    private static void AddSharedServices(IServiceCollection services)
    {
        services.AddMetrics().AddSingleton<StreamMetrics>();

        // These converters must precede Orleans', which can only create its own kind of stream.
        services.AddOptions<OrleansJsonSerializerOptions>().PostConfigure<IServiceProvider>(
            static (options, provider) => options.JsonSerializerSettings.Converters.Insert(0, new NewtonsoftStreamConverter(provider)));
        services.AddOptions<SystemTextJsonGrainStorageSerializerOptions>().PostConfigure<IServiceProvider>(
            static (options, provider) => options.JsonSerializerOptions.Converters.Insert(0, new SystemTextStreamConverter(provider)));

        var orleans = services.Last(static one => one.ServiceType == typeof(IStreamSubscriptionManagerAdmin));
        services.AddSingleton<IStreamSubscriptionManagerAdmin>(provider => new SubscriptionManager(provider, new(() =>
            (IStreamSubscriptionManagerAdmin)(orleans.ImplementationInstance ?? orleans.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, orleans.ImplementationType!)))));
    }

    private sealed class Lifecycle(IServiceProvider services, string name)
        : ILifecycleParticipant<ISiloLifecycle>, ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
    {
        // It stops before the silo hands over its global grains.
        private const int Stage = ServiceLifecycleStage.Active + 2;

        private readonly CancellationTokenSource stopping = new();
        private DurableStreamProvider? started;

        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(nameof(MultiDcStreams), Stage, StartAsync, StopAsync);

        public void Participate(IClusterClientLifecycle lifecycle) =>
            lifecycle.Subscribe(nameof(MultiDcStreams), Stage, StartAsync, StopAsync);

        public void Dispose() => stopping.Cancel();

        private Task StartAsync(CancellationToken cancellationToken)
        {
            var provider = started = services.GetRequiredKeyedService<DurableStreamProvider>(name);
            if (provider.Silo is not null)
            {
                provider.Caller.Transport.Detach(() => provider.Waker.RunAsync(stopping.Token));
            }

            return Task.CompletedTask;
        }

        private async Task StopAsync(CancellationToken cancellationToken)
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            if (started is not null && !cancellationToken.IsCancellationRequested)
            {
                await Task.Run(started.StopClientAsync, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }
}
