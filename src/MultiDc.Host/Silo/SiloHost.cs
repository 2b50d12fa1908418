using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.Backup;
using MultiDc.Host.Backups;
using MultiDc.Host.Consul;
using MultiDc.Host.Playground;
using MultiDc.Host.Pods;
using MultiDc.Host.Running;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using MultiDc.Storage.Postgres;
using Npgsql;
using Orleans.Configuration;
using StackExchange.Redis;

namespace MultiDc.Host.Silo;

/// <summary>Creates the host of a silo from configuration.</summary>
internal static class SiloHost
{
    /// <summary>Creates the host. If it must wait for the database, it does not say so.</summary>
    public static Task<IHost> BuildAsync(IConfiguration configuration, CancellationToken cancellationToken) =>
        BuildAsync(configuration, new(TextWriter.Null, TimeProvider.System), duringFlush: null, cancellationToken);

    /// <summary>Opens the store and creates the host, which then owns the store.</summary>
    /// <param name="configuration">The silo's configuration.</param>
    /// <param name="wait">Waits for the database.</param>
    /// <param name="duringFlush">See <see cref="RocksDbReplicaStoreOptions.DuringFlush"/>.</param>
    /// <param name="cancellationToken">Cancelled when the silo is told to end, also after this has returned.</param>
    /// <exception cref="StoreOpenException">The data folder cannot be used. The message is for operators.</exception>
    /// <exception cref="Microsoft.Extensions.Options.OptionsValidationException">
    /// The configuration is not valid. The messages are for operators.
    /// </exception>
    public static async Task<IHost> BuildAsync(
        IConfiguration configuration, StartWait wait, Action? duringFlush, CancellationToken cancellationToken)
    {
        var (multiDc, silo) = SiloConfiguration.Read(configuration);
        SiloMemory.Limit(multiDc, silo.Store);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(configuration).AddInMemoryCollection(Client.Hosting.SettingsFile.NoApplication);
        builder.Logging.AddConfiguration(configuration.GetSection("Logging"));
        builder.Logging.AddSimpleConsole(static console =>
        {
            console.SingleLine = true;
            console.TimestampFormat = "HH:mm:ss.fff ";
        });

        builder.Services.AddSingleton<LoggerFactory>();
        builder.Services.Replace(ServiceDescriptor.Singleton<ILoggerFactory>(
            services => new EndingLoggers(services.GetRequiredService<LoggerFactory>(), cancellationToken)));

        // Log to standard error, because standard output belongs to the command.
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddMetrics();
        builder.Services.AddSingleton<IFatalErrorHandler, ProcessEnd>();
        builder.Services.AddSingleton<DedicatedSilo>();
        if (!string.IsNullOrEmpty(configuration[ConsulSettings.AddressName]))
        {
            builder.Services.AddSingleton<ApiPort>();
        }

        builder.UseOrleans(orleans =>
        {
            orleans.UseMultiDc(options =>
            {
                options.Process = multiDc.Process;
                options.UnsafeReadsWithoutReadIndex = silo.UnsafeReadsWithoutReadIndex;
            });
            UseClustering(orleans, multiDc, silo);
            UseGrainStorage(orleans, silo);
            SampleCluster.ExcludeFrom(orleans);
            orleans.Configure<Orleans.Configuration.SiloOptions>(options => options.SiloName = silo.Name.Length > 0 ? silo.Name : $"{multiDc.Datacenter}/silo-1");

            // Detect a lost silo within seconds. With Orleans' defaults that takes more than a minute if its connections become silent.
            orleans.Configure<ClusterMembershipOptions>(membership =>
            {
                membership.ProbeTimeout = silo.ProbeTimeout;
                membership.MinProbeTimeout = silo.ProbeTimeout / 2;
                membership.MaxProbeTimeout = silo.ProbeTimeout * 2;
                membership.NumMissedProbesLimit = silo.MissedProbes;
                membership.TableRefreshTimeout = silo.MembershipRefreshPeriod;
                membership.IAmAliveTablePublishTimeout = silo.IAmAlivePeriod;
                membership.NumMissedTableIAmAliveLimit = 3;
                membership.EnableConnectionLivenessCheck = false;
            });
            orleans.Configure<ConnectionOptions>(static connection => connection.OpenConnectionTimeout = TimeSpan.FromSeconds(2));
        });

        builder.Services.AddMultiDcBackups(BucketOptions.Providers);
        ServiceRouting.AddIfRequested(builder.Services);

        // Open the store only after the options were checked, so that a wrong configuration does not create a folder.
        var postgresLogger = new LateLogger<PostgresReplicaStore>();
        var embeddedLogger = new LateLogger<RocksDbReplicaStore>();
        IReplicaStore store = silo.Store == SiloStore.Postgres
            ? await OpenPostgresAsync().ConfigureAwait(false)
            : await RocksDbReplicaStore.OpenAsync(
                multiDc.Memory.SizeStore(new() { Folder = multiDc.DataFolder, ClusterId = multiDc.ClusterId, DuringFlush = duringFlush })
                    .WithReserve(multiDc.StoreReserveBytes),
                logger: embeddedLogger, cancellationToken: cancellationToken).ConfigureAwait(false);
        builder.Services.AddSingleton(_ => store);
        var host = builder.Build();
        var loggers = host.Services.GetRequiredService<ILoggerFactory>();
        postgresLogger.Attach(loggers);
        embeddedLogger.Attach(loggers);
        return host;

        async Task<IReplicaStore> OpenPostgresAsync()
        {
            // Each attempt has a logger of its own, so that the messages of failed ones do not pile up.
            PostgresReplicaStore? opened = null;
            await wait.UntilDatabaseAsync(
                async () => opened = await PostgresReplicaStore.OpenAsync(
                    new() { ConnectionString = silo.Postgres, ClusterId = multiDc.ClusterId },
                    logger: postgresLogger = new(), cancellationToken: cancellationToken).ConfigureAwait(false),
                cancellationToken).ConfigureAwait(false);
            return opened!;
        }
    }

    // For the application's own grains, and for the ring that a datacenter remembers (RingMemory).
    private static void UseGrainStorage(ISiloBuilder orleans, SiloOptions silo)
    {
        if (silo.Store == SiloStore.Postgres)
        {
            orleans.AddAdoNetGrainStorageAsDefault(Configure);
            orleans.AddAdoNetGrainStorage("multidc", Configure);
        }

        void Configure(AdoNetGrainStorageOptions storage)
        {
            storage.Invariant = "Npgsql";

            // Npgsql cancels a write that times out while it waits for a synchronous standby. PostgreSQL then reports success. So do not
            // wait for that answer.
            storage.ConnectionString = new NpgsqlConnectionStringBuilder(silo.Postgres) { CancellationTimeout = -1 }.ConnectionString;
        }
    }

    private static void UseClustering(ISiloBuilder orleans, MultiDcOptions multiDc, SiloOptions silo)
    {
        var datacenter = multiDc.Datacenters.First(d => d.Name == multiDc.Datacenter);
        var address = IPAddress.Parse(silo.Address);
        orleans.Configure<ClusterOptions>(cluster =>
        {
            cluster.ClusterId = datacenter.OrleansClusterId ?? datacenter.Name;
            cluster.ServiceId = datacenter.OrleansServiceId ?? multiDc.ClusterId;
        });
        orleans.ConfigureEndpoints(address, silo.SiloPort, silo.GatewayPort, listenOnAnyHostAddress: false);
        orleans.Configure<EndpointOptions>(endpoints =>
        {
            endpoints.SiloListeningEndpoint = new(silo.ListensOn, silo.SiloPort);
            endpoints.GatewayListeningEndpoint = new(silo.ListensOn, silo.GatewayPort);
        });
        if (silo.Clustering == SiloClustering.Redis)
        {
            orleans.UseRedisClustering(redis => redis.ConfigurationOptions = ConfigurationOptions.Parse(silo.Redis));
            LeaveWithoutTable(orleans.Services);
        }
        else
        {
            orleans.UseDevelopmentClustering(new IPEndPoint(address, silo.PrimarySiloPort ?? silo.SiloPort));
        }
    }

    private static void LeaveWithoutTable(IServiceCollection services)
    {
        var redis = services.Last(static service => service.ServiceType == typeof(IMembershipTable));
        services.Replace(ServiceDescriptor.Singleton<IMembershipTable>(provider => new LeavingMembershipTable(
            (IMembershipTable)(redis.ImplementationFactory?.Invoke(provider) ?? ActivatorUtilities.CreateInstance(provider, redis.ImplementationType!)),
            TimeProvider.System,
            provider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping)));
    }
}
