using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Deadlines.Hosting;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Ports;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;
using Orleans.Metadata;

namespace Orleans.Hosting;

/// <summary>Gives grains at most one activation over all clusters of an application.</summary>
public static class MultiDcGlobalGrainExtensions
{
    // A prepared grain whose transaction manager was lost is blocked until it asks. Orleans' default is a minute.
    private static readonly TimeSpan TransactionPingPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Gives each grain of the application at most one activation over all clusters.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: call this method in every silo and Orleans client of the application, and keep the state and reminders of global
    /// grains in MultiDc. Give all clusters the same <c>MultiDc:Application</c>, and each its own Orleans <c>ClusterId</c>. Silos of
    /// different clusters must reach each other's relay port, so set <see cref="MultiDcGlobalGrainOptions.RelayEndpoint"/> if there is a
    /// firewall between them.
    /// </para>
    /// <para>
    /// Defaults: all grain classes are global, except stateless workers and those marked <see cref="ClusterGrainAttribute"/>. The
    /// application name, keyspace and connection are those of the default grain storage. The relay listens on a free port, and a failed
    /// silo keeps its grains for 5 seconds.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo
    ///     .UseMultiDcClustering(options => options.Keyspace = "shop-cluster")   // or any other clustering provider
    ///     .AddMultiDcGrainStorageAsDefault()
    ///     .UseMultiDcGlobalGrains());
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDcGlobalGrains(this ISiloBuilder builder) => builder.UseMultiDcGlobalGrains(static _ => { });

    /// <inheritdoc cref="UseMultiDcGlobalGrains(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcGlobalGrains(this ISiloBuilder builder, Action<MultiDcGlobalGrainOptions> configureOptions)
    {
        builder.Services.Configure(configureOptions)
            .PostConfigure<MultiDcGlobalGrainOptions>(static options => options.IsOnlyForStreams = false);
        builder.Services.AddClusterAdmission(hasGlobalGrains: true);
        return builder.AddLeaseAndRelay();
    }

    /// <summary>Adds what global grains and streams have in common.</summary>
    internal static ISiloBuilder AddLeaseAndRelay(this ISiloBuilder builder)
    {
        var services = builder.Services;
        if (!TryAddRelay<SiloMessagingOptions>(services))
        {
            return builder;
        }

        PlacementFailures.StartMarking();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider =>
            new LocalStreams.Lifecycle(provider, OrleansStreaming.ProviderNamesIn(services), OrleansStreaming.ChannelNamesIn(services)));
        services.AddProvider<OwnershipOptions>(
            "global grains", Options.DefaultName,
            static options => options.Configure<IServiceProvider>(static (place, provider) => place.Fill(provider)));
        services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter, IncomingFilter>());
        services.AddSingleton<IConfigureGrainContextProvider, IncomingFilter>()
            .AddSingleton<IConfigureGrainContextProvider, InterleavingPredicates>()
            .AddSingleton<IConfigureGrainTypeComponents, CallingGrain>()
            .AddSingleton<IGrainPropertiesProvider, GlobalTypes.Publisher>()
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>, Lifecycle>()
            .AddSingleton(static provider => provider.OptionsOf<OwnershipOptions>(Options.DefaultName))
            .AddSingleton(static provider =>
            {
                var ownership = provider.GetRequiredService<OwnershipOptions>();
                var connection = new ProviderConnection(provider, ownership) { Queue = QueueKind.Priority };
                var time = provider.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value.Time;
                return new ApplicationRecords(connection.Keyspace, connection.Keys)
                {
                    Lister = connection.Client.WithPriority(),
                    Time = time,
                    Datacenter = connection.Datacenter,
                };
            })
            .AddSingleton<ApplicationWatch>().AddSingleton<GlobalGrainMetrics>().AddSingleton<SiloUpkeep>()
            .AddSingleton<GlobalGrainRules>().AddSingleton<SiloWarnings>().AddSingleton<DirectoryHandover>().AddSingleton<SiloPeers>()
            .AddSingleton<LocalSilo>().AddSingleton<GlobalActivations>().AddSingleton<OwnerHints>().AddSingleton<Claims>()
            .AddSingleton<ActivationGuard>().AddSingleton<CallRouter>().AddSingleton<CallReceiver>().AddSingleton<StaleAddresses>()
            .AddSingleton<RelayIdentity>().AddSingleton<RelayLinks>().AddSingleton<RelayListener>().AddSingleton<LinkMonitor>()
            .AddSingleton<ReadCache>().AddSingleton<ReadPermits>().AddSingleton<IReadCodec, ReadCodec>().AddSingleton<GrainMover>()
            .AddSingleton<FilterCatalog>().AddSingleton<DeactivationLimits>()
            .AddSingleton<SiloEviction>().AddSingleton<INeighbors, Neighbors>().AddSingleton<IApplicationClusters, ApplicationClusters>()
            .AddSingleton<IGrainMemory>(provider => new GrainMemory(provider, services))
            .AddSingleton<IActivationWorkingSetObserver, DeactivationBarrier>()
            .AddSingleton<IdleTimeoutProbe>(OrleansActivations.IdleTimeoutOf)
            .AddSingleton<CacheScopeProbe>(static provider => provider.GetRequiredService<FilterCatalog>().ScopeOf)
            .AddSingleton<IClusterDelivery>(static provider => provider.GetRequiredService<ClusterDelivery>())
            .AddSingleton<IRelayLinks>(static provider => provider.GetRequiredService<RelayLinks>())
            .AddSingleton<IRelayListener>(static provider => provider.GetRequiredService<RelayListener>())
            .AddSingleton<IGlobalGrainRules>(static provider => provider.GetRequiredService<GlobalGrainRules>())
            .AddSingleton<MigrationProbe>(OrleansRuntime.IsMigrating);
        services.AddDeadlines();

        // It comes first, so that the application's own setting wins.
        if (OrleansTransactions.Options is { Exists: true, Type: var type })
        {
            services.Insert(0, ServiceDescriptor.Singleton(
                typeof(IConfigureOptions<>).MakeGenericType(type), typeof(FrequentPings<>).MakeGenericType(type)));
        }

        return builder;
    }

    /// <summary>Lets this client call global grains in any cluster, through the silos of its own.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silos must call <c>UseMultiDcGlobalGrains</c> too. If they have a MultiDc certificate, the client needs one as
    /// well, with a connection to MultiDc and the same <c>MultiDc:Application</c>.
    /// </para>
    /// <para>
    /// Defaults: the silos decide which grains are global. Without MultiDc's clustering, the client checks their permissions in the
    /// keyspace of <see cref="MultiDcGlobalGrainOptions"/>, which is <c>default</c>.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleansClient(client => client.UseLocalhostClustering().UseMultiDcGlobalGrains());
    /// </code>
    /// </example>
    public static IClientBuilder UseMultiDcGlobalGrains(this IClientBuilder builder)
    {
        if (TryAddRelay<ClientMessagingOptions>(builder.Services))
        {
            builder.Services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter, IncomingClientFilter>());
        }

        ApplicationConnections.AddTo(builder.Services);
        return builder;
    }

    // The relay must come after all other filters, also those that are added later. So Orleans' runtime gets its list from here.
    private static bool TryAddRelay<TMessaging>(IServiceCollection services)
        where TMessaging : MessagingOptions
    {
        if (services.Any(static service => service.ServiceType == typeof(ClusterDelivery)))
        {
            return false;
        }

        OrleansPackages.Check.Run(services);
        var runtime = services.Last(static service => service.ServiceType == typeof(IGrainReferenceRuntime)).ImplementationType
            ?? throw new InvalidOperationException("Call UseMultiDcGlobalGrains() before whatever replaces IGrainReferenceRuntime.");
        services.RemoveAll<IGrainReferenceRuntime>().AddSingleton<GlobalTypes>().AddSingleton<DeliveryContext>()
            .AddSingleton(provider => new ClusterDelivery(provider, runtime))
            .AddSingleton(static provider => CreateRuntime(provider, provider.GetRequiredService<IOptions<TMessaging>>().Value));
        return true;
    }

    private static IGrainReferenceRuntime CreateRuntime(IServiceProvider services, MessagingOptions messaging)
    {
        // Orleans casts the runtime to its own class, so it must not be wrapped.
        IOutgoingGrainCallFilter[] filters = [.. services.GetServices<IOutgoingGrainCallFilter>(), new OutgoingFilter(services, messaging)];
        return services.GetRequiredService<ClusterDelivery>().CreateRuntime(filters);
    }

    private sealed class FrequentPings<TOptions>(IOptions<MultiDcGlobalGrainOptions> global) : IConfigureOptions<TOptions>
        where TOptions : class
    {
        // An early ping is safe only for state in MultiDc's storage. See OrleansTransactions.BreakLockAsync.
        public void Configure(TOptions options)
        {
            if (global.Value is { AllowUnfencedState: false, IsOnlyForStreams: false })
            {
                OrleansTransactions.PingPeriod.Set(options, TransactionPingPeriod);
            }
        }
    }

    // Orleans creates it while it creates the silo, and the client of a silo with MultiDc needs that silo.
    private sealed class Lifecycle(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
    {
        private SiloUpkeep? upkeep;

        public void Participate(ISiloLifecycle lifecycle)
        {
            services.GetService<GrainsBeforeReplicas>()?.AfterGrains = StopIfAloneAsync;
            lifecycle.Subscribe(nameof(IncomingFilter), ServiceLifecycleStage.First, _ =>
            {
                IncomingFilter.MoveToFront(OrleansRuntime.IncomingFiltersOf(services));
                return Task.CompletedTask;
            });
            lifecycle.Subscribe(nameof(SiloUpkeep), ServiceLifecycleStage.ApplicationServices, static _ => Task.CompletedTask, StopAsync);
            lifecycle.Subscribe(
                nameof(SiloUpkeep), ServiceLifecycleStage.Active,
                start => Task.Run(() => (upkeep = services.GetRequiredService<SiloUpkeep>()).StartAsync(), start),
                AnnounceAsync);

            // Orleans stops the silo's reminders in the stage Active, and no other silo takes them over until that stage has ended.
            lifecycle.Subscribe(
                nameof(SiloUpkeep), ServiceLifecycleStage.Active + 1, static _ => Task.CompletedTask,
                stop => upkeep?.HandOverAsync(stop) ?? Task.CompletedTask);
        }

        private async Task AnnounceAsync(CancellationToken cancellationToken)
        {
            if (upkeep is not null)
            {
                // The other silos pause their transactions only briefly, so the announcement must come last.
                await (services.GetService<OpenTicks>()?.StopAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
                await services.GetRequiredService<SiloPeers>().PauseTransactionsAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        // A development silo has the only replicas, so it could not release its lease after them.
        private async Task StopIfAloneAsync(CancellationToken cancellationToken)
        {
            if (upkeep is { } running && services.GetRequiredService<LocalSilo>().View.Silos.Count == 1)
            {
                upkeep = null;
                await running.StopAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        private async Task StopAsync(CancellationToken cancellationToken)
        {
            if (upkeep is not null)
            {
                await Task.WhenAll(
                    ActivatorUtilities.CreateInstance<LastCalls>(services).WaitAsync(cancellationToken),
                    services.GetRequiredService<SiloPeers>().WaitForForwardedCallsAsync(cancellationToken)).ConfigureAwait(false);
                await upkeep.StopAsync(cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
