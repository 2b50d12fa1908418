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
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Server.Ring.Membership;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Hosting;

/// <summary>Adds MultiDc to a silo.</summary>
public static class MultiDcSiloBuilderExtensions
{
    /// <summary>
    /// Adds MultiDc to the silo, with options from the configuration section <c>MultiDc</c>, and registers <see cref="IMultiDcClient"/> for
    /// its grains and endpoints. To use another store than the embedded one, register an <see cref="IReplicaStore"/> first.
    /// <para>
    /// Without any options, the silo is the only one of a datacenter for development, <c>dc1</c>, and keeps its data in the folder
    /// <c>data/dc1</c>. That works only on the loopback address.
    /// </para>
    /// </summary>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static ISiloBuilder UseMultiDc(this ISiloBuilder builder) => builder.UseMultiDc(static _ => { });

    /// <summary>
    /// Adds MultiDc like <see cref="UseMultiDc(ISiloBuilder)"/>. Options that <paramref name="configure"/> sets override the configuration
    /// section.
    /// </summary>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static ISiloBuilder UseMultiDc(this ISiloBuilder builder, Action<MultiDcOptions> configure)
    {
        var settings = SiloSettings.Read(builder.Configuration, configure);
        var options = settings.Options;
        builder.UseSiloMetadata(new Dictionary<string, string>
        {
            [DatacenterId.SiloMetadataKey] = options.Datacenter,
            [SiloTopology.WeightKey] = options.Weight.ToString(),
            [SiloTopology.ProtocolKey] = SiloTopology.Protocol.ToString(System.Globalization.CultureInfo.InvariantCulture),
            [SiloTopology.AccessKey] = options.Access.Mode.ToString(),
            [SiloTopology.TlsKey] = options.Tls.IsOn ? $"{options.Tls.Mode}" : SiloTopology.Off,
        });
        builder.AddPlacementDirector<DatacenterPlacement, DatacenterPlacementDirector>();
        builder.AddGrainDirectory(SiloLocalGrainDirectory.Name, static (_, _) => new SiloLocalGrainDirectory());
        builder.AddGrainService<ReplicaHomeService>();
        builder.AddGrainService<UsageService>();
        AddNames(builder.Services, settings);
        GrainCalls.AddTo(builder.Services, options);
        MultiDcClientServices.AddToSilo(builder.Services, settings.Client);
        AddServices(builder.Services, options);
        LimitedPorts.AddTo(builder, options);
        SecuredPorts.AddTo(builder, options);
        GatewayGuard.AddTo(builder, options.Access);
        return builder;
    }

    private static void AddNames(IServiceCollection services, SiloSettings settings)
    {
        services.AddSingleton(settings);
        services.AddTransient<IConfigurationValidator, SiloValidator>();
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<SiloOptions>, StableSiloName>());
        var options = settings.Options;
        var names = settings.IsForDevelopment ? new(options.Datacenter, options.ClusterId) : OrleansClusterNames.Of(options);
        names?.AddTo(services);
    }

    private static void AddServices(IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton<IOptions<MultiDcOptions>>(Options.Create(options));
        services.AddSingleton<ISiloTopology, SiloTopology>();
        services.AddSingleton<ReplicaHomeClient>();
        services.AddSingleton<IReplicaLocator>(static provider => provider.GetRequiredService<ReplicaHomeClient>());
        services.AddSingleton<ISiloStores>(static provider => provider.GetRequiredService<ReplicaHomeClient>());
        services.AddSingleton<DatacenterSiloChooser>();
        services.AddSingleton<ProcessUsage>();
        services.AddSingleton<UsageClient>();
        services.AddSingleton(static provider => new SiloMetrics(
            provider.GetService<System.Diagnostics.Metrics.IMeterFactory>(), provider.GetRequiredService<ReplicaReports>()));
        services.AddSingleton<ReplicaReports>();
        services.AddSingleton<BalanceMemory>();
        services.AddSingleton(static provider => new SystemWatch(
            provider.GetRequiredService<IDatacenterLinks>(),
            provider.GetRequiredService<RingView>(),
            provider.GetRequiredService<SiloAuthenticator>(),
            provider.GetRequiredService<IOptions<MultiDcOptions>>(),
            provider.GetService<System.Diagnostics.Metrics.IMeterFactory>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<SystemWatch>>()));
        services.AddSingleton<SiloReadiness>();
        services.AddSingleton<StopSafety>();
        services.AddSingleton(static provider => new LinkMetrics(provider.GetService<System.Diagnostics.Metrics.IMeterFactory>()));
        services.AddSingleton(provider => ConnectionSecurity.OfSilo(
            options,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<LinkMetrics>(),
            provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton<OpenPorts>();
        services.AddSingleton<IDatacenterLinks>(provider => new DatacenterLinks(
            options,
            provider.GetRequiredService<IGrainFactory>(),
            provider.GetRequiredService<ConnectionSecurity>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<LinkMetrics>(),
            provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton<INewcomerCheck>(static provider => new NewcomerCheck(
            OwnLinks(provider), provider.GetRequiredService<SiloAuthenticator>(), provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<DatacenterOrders>();
        services.TryAddSingleton<IReplicaStore>(provider => EmbeddedStore(provider, options));
        services.AddSingleton<StoreCondition>();
        services.AddSingleton<ISiloCondition, MembershipCondition>();
        services.AddSingleton<ReplicaRecords>();
        services.AddSingleton<FoundingTurns>();
        services.AddSingleton<HomeClaims>();
        services.AddSingleton<FirstStartNotice>();
        services.AddSingleton<Introductions>();
        services.AddSingleton<ReplicaFounder>();
        services.AddSingleton(provider => Rivals(provider, new(options.Datacenter)));
        services.AddSingleton(provider => new LoneFounding(
            options.SiloKey.Length > 0 ? options.FoundingDelay : TimeSpan.Zero, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<ErasedReplicas>();
        services.AddSingleton<DroppedReplicas>();
        services.TryAddSingleton<DropCountdown>();
        services.AddSingleton<RollbackDetector>();
        services.AddSingleton<StoredRing>();
        services.AddSingleton<RingRecall>();
        services.AddTransient<RingMemory>();
        services.AddSingleton(static provider => new ReplicaMetrics(provider.GetService<System.Diagnostics.Metrics.IMeterFactory>()));
        services.AddSingleton(provider => new PumpScheduler(
            options.PumpThreads, provider.GetRequiredService<IReplicaStore>() as IWriterCommits, provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ITickSource>()));
        services.TryAddSingleton<ITickSource>(_ => new ThreadTickSource(options.TickInterval));
        services.AddSingleton(provider => new SiloAuthenticator(
            options.ClusterId,
            options.SiloKey,
            provider.GetRequiredService<ReplicaMetrics>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<SiloAuthenticator>>()));
        AddAccess(services, options);
        services.AddSingleton<LocalReplicas>();
        services.AddSingleton<SeatForwarder>();
        services.AddSingleton<ISeatForwarder>(static provider => provider.GetRequiredService<SeatForwarder>());
        services.AddSingleton<FormerSeats>();
        services.AddSingleton<ReplicaMover>();
        services.AddSingleton<SharedStore>();
        services.AddSingleton<SiloRetirement>();
        services.AddSingleton<Balancer>();
        services.AddSingleton<ReplicaSetChanger>();
        services.AddSingleton<ReplicaOrders>();
        services.AddSingleton<KeyspaceOrders>();
        services.AddSingleton<DroppedReplicaEndings>();
        services.AddSingleton<CopyProgress>();
        services.AddSingleton<RingView>();
        services.AddSingleton(provider => new GrainRaftTransport(
            provider.GetRequiredService<IDatacenterLinks>(),
            provider.GetRequiredService<SiloAuthenticator>(),
            new OutboxOptions(),
            provider.GetRequiredService<PumpScheduler>(),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ReplicaMetrics>(),
            provider.GetRequiredService<ILogger<GrainRaftTransport>>()));
        services.TryAddSingleton<IRaftTransport>(static provider => provider.GetRequiredService<GrainRaftTransport>());
        services.AddSingleton<BrokenReplicas>();
        services.AddSingleton(provider => provider.GetRequiredService<ReplicaMetrics>().Watch(new LogBudget(options.LogMemoryBytes)));
        services.AddSingleton(new HistoryBudget(options.WatchHistoryBytes));
        services.AddSingleton(provider => new RefillBudget(options.RefillLogBytes, provider.GetRequiredService<ReplicaMetrics>()));
        services.AddSingleton(provider => new RefillRate(
            options.RefillBytesPerSecond, provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ReplicaMetrics>()));
        services.AddSingleton<ReplicaPumpFactory>();
        services.AddSingleton<MembershipTableRepair>();
        services.AddHostedService(static provider => provider.GetRequiredService<MembershipTableRepair>());
        services.AddSingleton<SystemShards>();
        services.AddHostedService<WitnessCheck>();
        services.AddHostedService<LostDatacenters>();
        services.AddHostedService(static provider => new DatacenterFollower(
            OwnLinks(provider),
            provider.GetRequiredService<RingView>(),
            provider.GetRequiredService<StoredRing>(),
            provider.GetRequiredService<ILogger<DatacenterFollower>>()));
        services.AddHostedService<RingWaker>();
        services.AddHostedService<SystemHerald>();
        services.AddHostedService<DropSweeper>();
        services.AddHostedService<MoveSweeper>();
        services.AddHostedService<SharedStoreMover>();
        services.AddHostedService<LeadershipHandover>();
        services.AddHostedService<StoreRegistrar>();
        if (options.UnsafeSecondActivationPeriod > TimeSpan.Zero)
        {
            services.AddHostedService<SecondActivations>();
        }
    }

    private static FoundingRivals Rivals(IServiceProvider provider, DatacenterId datacenter)
    {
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
            FoundingRivals.NameOf(datacenter, self));
    }

    private static void AddAccess(IServiceCollection services, MultiDcOptions options)
    {
        services.TryAddSingleton(static provider => new TrustedAuthorities(
            () => provider.GetRequiredService<ConnectionSecurity>().Files?.Current.Authorities));
        services.AddSingleton(provider => new TicketIssuer(
            options.ClusterId, options.SiloKey, provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<TrustedAuthorities>()));
        services.AddSingleton(provider => new CertificateLogin(options.ClusterId, options.SiloKey, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton(new SessionProofs(options.ClusterId, options.SiloKey));
        services.AddSingleton<StoredAccess>();
        services.AddSingleton<AuditLog>();
        services.AddSingleton<AccessGate>();
        services.AddSingleton<AccessFormats>();
        services.AddSingleton<LeaseOwners>();
        services.AddSingleton<ClientAddresses>();
        services.AddSingleton<LoginHandler>();
        services.AddSingleton<AccessKeeper>();
        if (options.Access.Mode != AccessMode.Off)
        {
            services.AddHostedService(static provider => provider.GetRequiredService<AccessKeeper>());
            services.AddSingleton<IIncomingGrainCallFilter, ClientCallFilter>();
            services.AddSingleton<ITicketSource, SiloTickets>();
        }
    }

    // Registered once only, because the container would dispose of a second registration too.
    private static DatacenterLinks OwnLinks(IServiceProvider provider) => (DatacenterLinks)provider.GetRequiredService<IDatacenterLinks>();

    // The service container has no asynchronous factories, so this opens the store synchronously. A program that wants to report plainly
    // why a folder cannot be used opens the store first, and registers it.
    private static RocksDbReplicaStore EmbeddedStore(IServiceProvider provider, MultiDcOptions options) => string.IsNullOrWhiteSpace(options.DataFolder)
        ? throw new OptionsValidationException(
            "MultiDc", typeof(MultiDcOptions), ["MultiDc options: DataFolder is empty: name the folder of the silo's store"])
        : RocksDbReplicaStore.OpenAsync(
            new() { Folder = options.DataFolder, ClusterId = options.ClusterId },
            provider.GetRequiredService<TimeProvider>(),
            provider.GetService<System.Diagnostics.Metrics.IMeterFactory>(),
            provider.GetRequiredService<ILogger<RocksDbReplicaStore>>()).GetAwaiter().GetResult();
}
