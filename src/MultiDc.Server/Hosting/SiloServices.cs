using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Health;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;
using MultiDc.Routing.Links;
using MultiDc.Routing.Settings;
using MultiDc.Routing.Tls;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Diagnostics.Reconnecting;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Pump;
using MultiDc.Server.Registers;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Server.Ring.Membership;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Hosting;

/// <summary>The services of a silo, layer by layer. Hosted services start in this order, and stop in the opposite one.</summary>
internal static class SiloServices
{
    public static IServiceCollection AddBasics(this IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(Periods.Default);
        services.TryAddSingleton<IReplicaStore>(provider => EmbeddedStore(provider, options));
        return services
            .AddSingleton(Options.Create(options))
            .AddSingleton<ISiloTopology, SiloTopology>()
            .AddSingleton(provider => new SiloJournal(
                new(options.Datacenter, provider.Get<ILocalSiloDetails>().Name), provider.Get<TimeProvider>()))
            .AddSingleton(static provider => new ReplicaMetrics(provider.GetService<IMeterFactory>()))
            .AddSingleton(provider => provider.Create<SiloAuthenticator>(options.ClusterId, options.SiloKey));
    }

    public static IServiceCollection AddLinks(this IServiceCollection services, MultiDcOptions options) => services
        .AddSingleton(static provider => new LinkMetrics(provider.GetService<IMeterFactory>()))
        .AddSingleton(provider => ConnectionSecurity.OfSilo(
            options, provider.Get<TimeProvider>(), provider.Get<LinkMetrics>(), provider.Get<ILoggerFactory>()))
        .AddSingleton<IDatacenterLinks>(provider => new DatacenterLinks(
            options, provider.Get<IGrainFactory>(), provider.Get<ConnectionSecurity>(), provider.Get<TimeProvider>(),
            provider.Get<LinkMetrics>(), provider.Get<ILoggerFactory>(), PublicBodies.Divide)
        {
            OwnSilos = provider.GetService<OwnSilos>(),
            MayHaveSiloIn = MayHaveSiloIn(provider, options),
        });

    // The topology is resolved on first use, because the membership provider behind it may itself depend on the links.
    private static Func<DatacenterId, bool> MayHaveSiloIn(IServiceProvider provider, MultiDcOptions options)
    {
        DatacenterId[] configured = [.. options.Datacenters.Select(static datacenter => new DatacenterId(datacenter.Name))];
        ISiloTopology? topology = null;
        return datacenter => (topology ??= provider.Get<ISiloTopology>()).MayHaveSiloIn(datacenter, configured);
    }

    public static IServiceCollection AddPump(this IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton<ITickSource>(_ => new ThreadTickSource(options.TickInterval));
        return services
            .AddSingleton(provider => new PumpScheduler(
                options.PumpThreads, provider.Get<IReplicaStore>() as IWriterCommits, provider.Get<TimeProvider>(),
                provider.Get<ITickSource>()))
            .AddSingleton(provider => provider.Get<ReplicaMetrics>().Watch(new LogBudget(options.LogMemoryBytes)))
            .AddSingleton(new HistoryBudget(options.WatchHistoryBytes))
            .AddSingleton(provider =>
            {
                var store = provider.Get<IReplicaStore>();
                return provider.Get<ReplicaMetrics>().Watch(BacklogBudget.Of(store, options.BacklogBytes));
            })

            // One lane may take half of the outbox, and other messages need room too.
            .AddSingleton(new BacklogWindow(options.Memory.OutboxBytes / 3))
            .AddSingleton(provider => new RefillBudget(options.RefillLogBytes, provider.Get<ReplicaMetrics>()))
            .AddSingleton(provider => provider.Create<RefillRate>(options.RefillBytesPerSecond));
    }

    // What is scoped belongs to one activation of the ring grain.
    public static IServiceCollection AddRing(this IServiceCollection services) => services
        .AddSingleton<StoredRing>()
        .AddSingleton<RingView>()
        .AddSingleton<SystemShards>()
        .AddSingleton<IBackupIdentityStore, BackupIdentityStore>()
        .AddScoped<RingShard>()
        .AddScoped<RingMemory>()
        .AddSingleton<ReplicaRecords>()
        .AddSingleton<HomeClaims>()
        .AddSingleton<MembershipTableRepair>()
        .AddHostedService(static provider => provider.Get<MembershipTableRepair>())
        .AddHostedService(static provider => provider.Create<DatacenterFollower>(OwnLinks(provider)));

    public static IServiceCollection AddReplicas(this IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton<IRaftTransport>(static provider => provider.Get<GrainRaftTransport>());
        services.TryAddSingleton<IProbeCalls>(static provider => provider.Get<GrainProbeCalls>());
        if (options.Links.DiscoverSilos)
        {
            services.AddSingleton(static provider => new DiscoverySetup(
                provider.Get<Periods>().Discovery, provider.Get<SiloAuthenticator>(), () => provider.Get<RingView>().Ring.Founding,
                async (datacenter, silo, stopping) =>
                {
                    if (await provider.Get<ProbeDialer>().TestDiscoveredAsync(datacenter, silo, stopping) is { } failure)
                    {
                        throw new IOException(failure.Cause);
                    }
                }));
        }

        services
            .AddSingleton<GrainProbeCalls>()
            .AddSingleton<LocalStamps>()
            .AddSingleton(static provider => provider.Create<SiloProbes>(
                provider.Get<PumpScheduler>(), provider.Get<ILogger<SiloProbes>>()))
            .AddSingleton(provider => provider.Create<GrainRaftTransport>(
                new OutboxOptions { MaxBytes = options.Memory.OutboxBytes }, provider.Get<PumpScheduler>()))
            .AddSingleton<ReplicaHomeClient>()
            .AddSingleton<IReplicaLocator>(static provider => provider.Get<ReplicaHomeClient>())
            .AddSingleton<ISiloStores>(static provider => provider.Get<ReplicaHomeClient>())
            .AddSingleton<DatacenterSiloChooser>()
            .AddSingleton<SharedStore>()
            .AddSingleton<LocalReplicas>()
            .AddSingleton<IFrameCalls, GrainFrameCalls>()
            .AddSingleton(static provider => new FrameDelivery(
                provider.Get<IDatacenterLinks>().Local, provider.Get<LocalReplicas>(), provider.Get<NeighbourReplicas>().FindSilo,
                provider.Get<IFrameCalls>(), provider.Get<ReplicaMetrics>()))
            .AddSingleton<BrokenReplicas>()
            .AddSingleton<ReplicaReports>()
            .AddSingleton<RollbackDetector>()
            .AddSingleton<GroupContacts>()
            .AddSingleton<FormerSeats>()
            .AddSingleton<ReplicaSetChanger>()
            .AddSingleton(static provider => new SiloLoad(provider.Get<IReplicaStore>().MeasureLoad, provider.Get<TimeProvider>()))
            .AddSingleton(static provider => new HealthSettings(
                provider.Get<IDatacenterLinks>().Local, provider.Get<ILocalSiloDetails>().Name, Random.Shared.NextInt64(),
                provider.Get<IOptions<MultiDcOptions>>().Value))
            .AddSingleton<HealthMonitor>()
            .AddSingleton<ISuspicions>(static provider => provider.Get<HealthMonitor>())
            .AddSingleton<HealthClient>()
            .AddSingleton<PingTargets>()
            .AddHostedService<SiloProber>()
            .AddSingleton<IHistoryCalls, GrainHistoryCalls>()
            .AddSingleton<PumpResources>()
            .AddSingleton<ReplicaPumpFactory>()
            .AddHostedService<LostDatacenters>();
        return options.UnsafeSecondActivationPeriod > TimeSpan.Zero ? services.AddHostedService<SecondActivations>() : services;
    }

    public static IServiceCollection AddFounding(this IServiceCollection services, MultiDcOptions options) => services
        .AddSingleton<FoundingTurns>()
        .AddSingleton<FirstStartNotice>()
        .AddSingleton<Introductions>()
        .AddSingleton<ReplicaFounder>()
        .AddSingleton(provider => Rivals(provider, options))
        .AddSingleton(provider => provider.Create<LoneFounding>(options.SiloKey.Length > 0 ? options.FoundingDelay : TimeSpan.Zero))
        .AddSingleton<ErasedReplicas>()
        .AddSingleton<DroppedReplicas>();

    public static IServiceCollection AddAccess(this IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton(static provider => new TrustedAuthorities(
            () => provider.Get<ConnectionSecurity>().Files?.Current.Authorities));
        services
            .AddSingleton<IIncomingGrainCallFilter, RequestLimitFilter>()
            .AddSingleton<IIncomingGrainCallFilter, SiloCallFilter>()
            .AddSingleton<LoginClock>()
            .AddSingleton(provider => new TicketIssuer(
                options.ClusterId, options.SiloKey, provider.Get<LoginClock>(), provider.Get<TrustedAuthorities>()))
            .AddSingleton(provider => new CertificateLogin(
                options.ClusterId, options.SiloKey, provider.Get<TimeProvider>(), provider.Get<LoginClock>())
            {
                SiloNames = () => provider.Get<IDatacenterLinks>().Datacenters
                    .Select(datacenter => new ServerNames(options.Tls.ServerName).Of(datacenter.Value)),
            })
            .AddSingleton(new SessionProofs(options.ClusterId, options.SiloKey))
            .AddSingleton<StoredAccess>()
            .AddSingleton<AuditLog>()
            .AddSingleton<AccessGate>()
            .AddSingleton<LeaseOwners>()
            .AddSingleton<ClientAddresses>()
            .AddSingleton<LoginHandler>()
            .AddSingleton<AccessKeeper>()
            .AddSingleton<StoredTokens>()
            .AddSingleton<TokenKeeper>();
        return options.Access.Mode == AccessMode.Off ? services : services
            .AddHostedService(static provider => provider.Get<AccessKeeper>())
            .AddHostedService(static provider => provider.Get<TokenKeeper>())
            .AddSingleton<IIncomingGrainCallFilter, ClientCallFilter>()
            .AddSingleton<IBackgroundJob, ClockPoll>()
            .AddSingleton<ITicketSource, SiloTickets>();
    }

    public static IServiceCollection AddServing(this IServiceCollection services) => services
        .AddSingleton<AcceptorLinks>()
        .AddSingleton(static provider => new Proposer(
            () => provider.Get<RingView>().Ring, provider.Get<AcceptorLinks>(), provider.Get<TimeProvider>(),
            provider.GetService<IMeterFactory>()))
        .AddSingleton<ActiveReplicas>()
        .AddSingleton<LocalStep>(static provider => provider.Get<IOptions<MultiDcOptions>>().Value.ShowCallsToFilters
            ? static (_, _) => null
            : provider.Get<ActiveReplicas>().TryStep)
        .AddSingleton<BundleParts>()
        .AddSingleton<BundleForwarder>()
        .AddSingleton<ReplicaListClient>()
        .AddSingleton(static provider => new NeighbourReplicas(
            provider.Get<ISiloTopology>(), provider.Get<IDatacenterLinks>().Local, provider.Get<ILocalSiloDetails>().SiloAddress,
            provider.Get<ReplicaListClient>().ListAsync, provider.Get<TimeProvider>(), provider.Get<ILogger<NeighbourReplicas>>()))
        .AddSingleton(static provider => new BundleReplies(provider.Get<TimeProvider>(), provider.GetService<IMeterFactory>()))
        .AddSingleton<SeatForwarder>()
        .AddSingleton<ISeatForwarder>(static provider => provider.Get<SeatForwarder>())
        .AddSingleton(static provider => new SiloMetrics(
            provider.GetService<IMeterFactory>(), provider.Get<ReplicaReports>(),
            provider.Get<IOptions<MultiDcOptions>>().Value.Memory.LimitBytes));

    public static IServiceCollection AddControl(this IServiceCollection services)
    {
        services.TryAddSingleton<DropCountdown>();
        return services
            .AddScoped<RingRefresher>()
            .AddScoped<ReplicaUpkeep>()
            .AddScoped<HomeOrders>()
            .AddSingleton<RingRecall>()
            .AddSingleton<KeyspaceOrders>()
            .AddScoped<KeyspaceRebuilds>()
            .AddSingleton<SplitFailures>()
            .AddSingleton<RoutedSplitCalls>()
            .AddSingleton<SplitOrders>()
            .AddSingleton<IBackgroundJob, SplitKeeper>()
            .AddScoped<ReplicaOrders>()
            .AddSingleton<DatacenterOrders>()
            .AddSingleton<INewcomerCheck>(static provider => provider.Create<NewcomerCheck>(OwnLinks(provider)))
            .AddSingleton<DroppedReplicaEndings>()
            .AddSingleton<ReplicaMover>()
            .AddSingleton<SiloRetirement>()
            .AddSingleton<Balancer>()
            .AddSingleton<CopyProgress>()
            .AddSingleton<IMetadataSource, OrleansMetadataSource>()
            .AddSingleton<IBackgroundJob, MetadataFetcher>()
            .AddSingleton<IBackgroundJob, RingWaker>()
            .AddSingleton<IBackgroundJob, SystemHerald>()
            .AddSingleton<IBackgroundJob, StoreRegistrar>()
            .AddSingleton<IBackgroundJob, MembershipCheck>()
            .AddSingleton<IBackgroundJob, DropSweeper>()
            .AddSingleton<IBackgroundJob, MoveSweeper>()
            .AddSingleton<IBackgroundJob, SharedStoreMover>()
            .AddSingleton<IBackgroundJob, MemoryKeeper>()
            .AddSingleton<IBackgroundJob, LogPurge>()
            .AddSingleton<IBackgroundJob, StorePurge>()
            .AddSingleton<IBackgroundJob, AcceptorCatchUp>()
            .AddHostedService<BackgroundJobs>()
            .AddHostedService<LeadershipHandover>();
    }

    public static IServiceCollection AddDiagnostics(this IServiceCollection services) => services
        .AddSingleton<ProcessUsage>()
        .AddSingleton<UsageClient>()
        .AddSingleton<BalanceMemory>()
        .AddSingleton<OpenPorts>()
        .AddSingleton<StoreCondition>()
        .AddHostedService<HealthMetrics>()
        .AddSingleton<ISiloCondition, MembershipCondition>()
        .AddSingleton<ReplicaStartup>()
        .AddSingleton<SiloKeyCheck>()
        .AddSingleton<IBackgroundJob>(static provider => provider.Get<SiloKeyCheck>())
        .AddSingleton<LinkProblems>()
        .AddSingleton<RefusedSilos>()
        .AddSingleton(static provider => provider.Create<ProbeDialer>(
            provider.Get<IOptions<MultiDcOptions>>().Value.ClusterId, MachineNameResolver.Instance))
        .AddSingleton<ProbeTargets>()
        .AddSingleton<IBackgroundJob, LinkProber>()
        .AddSingleton<SiloReadiness>()
        .AddSingleton<StopSafety>()
        .AddSingleton<DistanceMeter>()
        .AddSingleton<IBackgroundJob>(static provider => provider.Get<DistanceMeter>())
        .AddSingleton<SiloDescriber>()
        .AddSingleton<JournalTeller>()
        .AddSingleton<HistoryCollector>()
        .AddSingleton<IBackgroundJob, HistoryRecorder>()
        .AddSingleton<IBackgroundJob, Leaders.LeaderMover>()
        .AddSingleton(static provider => new SystemWatch(
            provider.Get<IDatacenterLinks>(), provider.Get<RingView>(), provider.Get<SiloAuthenticator>(), provider.Get<HistoryCollector>(),
            provider.Get<IOptions<MultiDcOptions>>(), provider.GetService<IMeterFactory>(), provider.Get<TimeProvider>(),
            provider.Get<ILogger<SystemWatch>>()));

    private static T Get<T>(this IServiceProvider provider)
        where T : notnull => provider.GetRequiredService<T>();

    private static T Create<T>(this IServiceProvider provider, params object[] given) =>
        ActivatorUtilities.CreateInstance<T>(provider, given);

    private static FoundingRivals Rivals(IServiceProvider provider, MultiDcOptions options)
    {
        var datacenter = new DatacenterId(options.Datacenter);
        var self = provider.GetRequiredService<ILocalSiloDetails>().Name;
        return new(
            async () =>
            {
                var membership = provider.GetRequiredService<IClusterMembershipService>();
                var metadata = provider.GetRequiredService<ISiloMetadataCache>();
                await membership.Refresh();
                return FoundingRivals.In(
                    membership.CurrentSnapshot, silo => (metadata.GetSiloMetadata(silo) ?? SiloMetadata.Empty).Metadata, datacenter, self);
            },
            silo => provider.GetRequiredService<ReplicaHomeClient>().GetRingClaimAsync(silo),
            FoundingRivals.NameOf(datacenter, self))
        {
            Lone = provider.GetRequiredService<LoneFounding>(),
            Marker = provider.GetRequiredService<OpenPorts>().NetworkAddress is null
                ? null
                : new(provider.GetRequiredService<ReplicaRecords>(), options.DataFolder),
        };
    }

    // Registered once only, because the container would dispose of a second registration too.
    private static DatacenterLinks OwnLinks(IServiceProvider provider) => (DatacenterLinks)provider.GetRequiredService<IDatacenterLinks>();

    // The service container has no asynchronous factories, so this opens the store synchronously. A program that wants to report plainly
    // why a folder cannot be used opens the store first, and registers it.
    private static RocksDbReplicaStore EmbeddedStore(IServiceProvider provider, MultiDcOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.DataFolder))
        {
            throw new OptionsValidationException(
                "MultiDc", typeof(MultiDcOptions), ["MultiDc options: DataFolder is empty: name the folder of the silo's store"]);
        }

        // A host creates its services, and so the store, before Orleans runs the validators.
        provider.GetRequiredService<OpenPorts>().RequireSecurity();
        return RocksDbReplicaStore.OpenAsync(
            options.Memory.SizeStore(new() { Folder = options.DataFolder, ClusterId = options.ClusterId })
                .WithReserve(options.StoreReserveBytes),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetService<IMeterFactory>(),
            provider.GetRequiredService<ILogger<RocksDbReplicaStore>>()).GetAwaiter().GetResult();
    }
}
