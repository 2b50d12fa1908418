using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Storage;
using MultiDc.TestingHost.Cluster;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace MultiDc.TestingHost;

/// <summary>A silo of a <see cref="MultiDcTestCluster"/>: a name, a disk and two ports that outlive its processes.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "Orleans' cluster disposes of the handle.")]
public sealed class TestSilo
{
    // Longer than Orleans lets a stopping silo wait for the others' answers (30 s), so that the log tells what it has waited for.
    private static readonly TimeSpan DisposePatience = TimeSpan.FromMinutes(3);

    // As long as Orleans tries to join a cluster.
    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(5);

    private readonly MultiDcTestCluster cluster;
    private readonly int number;
    private volatile SiloProcess? handle;
    private SiloMembershipTable? table;
    private IReplicaStore? store;
    private object? process;
    private TaskCompletionSource<SiloStart> joined = new();
    private Task start = Task.CompletedTask;

    internal TestSilo(MultiDcTestCluster cluster, string datacenter, string name, int number, MemoryDisk disk)
    {
        this.cluster = cluster;
        this.number = number;
        Datacenter = new(datacenter);
        Name = name;
        Disk = disk;
    }

    /// <summary>The port on the loopback address where clients connect.</summary>
    public int GatewayPort => cluster.TestCluster.Options.BaseGatewayPort + number;

    /// <summary>Its datacenter.</summary>
    public DatacenterId Datacenter { get; }

    /// <summary>Its name, such as <c>dc1/silo-1</c>.</summary>
    public string Name { get; }

    /// <summary>Whether it runs.</summary>
    public bool IsUp => handle is not null;

    /// <summary>The services of the running silo.</summary>
    /// <exception cref="InvalidOperationException">It is down.</exception>
    public IServiceProvider Services => Running.ServiceProvider;

    /// <summary>What its store writes to. Exchange it, while the silo is down, for a silo that lost its disk.</summary>
    internal MemoryDisk Disk { get; set; }

    /// <summary>Has the last word over the options with which its processes start.</summary>
    internal Action<MultiDcOptions>? Configuration { get; set; }

    internal int SiloPort => cluster.TestCluster.Options.BaseSiloPort + number;

    private SiloProcess Running => handle ?? throw new InvalidOperationException($"{Name} is down");

    /// <summary>Starts it again, with its disk.</summary>
    /// <exception cref="InvalidOperationException">It is up.</exception>
    public Task StartAsync() => start = TestCluster.StartSiloAsync(cluster.TestCluster, number, cluster.TestCluster.Options);

    /// <summary>
    /// Ends it as a power failure does: what its disk had not flushed is lost, its connections are reset, and nobody is told. The other
    /// silos declare it dead after a few seconds. Only then are its grains activated elsewhere.
    /// </summary>
    /// <exception cref="InvalidOperationException">It is down.</exception>
    public async Task CrashAsync() => await cluster.TestCluster.KillSiloAsync(Running);

    /// <summary>Ends it in good order: it hands its leaderships over, and deactivates its grains. Does nothing if it is down.</summary>
    public Task StopAsync() => handle is { } running ? cluster.TestCluster.StopSiloAsync(running) : Task.CompletedTask;

    /// <summary>Its name.</summary>
    public override string ToString() => Name;

    /// <summary>From now on, nothing that the process does reaches the membership table or another process.</summary>
    internal void CutPower()
    {
        table!.Cut();
        cluster.Connections.Kill(process!, [SiloPort, GatewayPort]);
    }

    /// <summary>Waits until MultiDc runs in the silo that starts. It throws if the start fails before that.</summary>
    internal async Task<ISiloTopology> WaitUntilJoinedAsync()
    {
        await await Task.WhenAny(start, joined.Task);
        return (await joined.Task).Topology;
    }

    /// <summary>Ends a start that may wait for other silos. Who has begun it gets its exception.</summary>
    internal async Task CancelStartAsync()
    {
        await Task.WhenAny(start, joined.Task);
        if (!start.IsCompleted)
        {
            (await joined.Task).Lifetime.StopApplication();
            await start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Called by Orleans' cluster.</summary>
    internal async Task<SiloHandle> CreateProcessAsync(string orleansName, IConfiguration configuration)
    {
        if (IsUp)
        {
            throw new InvalidOperationException($"{Name} is up");
        }

        joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Connections.Revive([SiloPort, GatewayPort]);
        cluster.Membership.DeclareCrashedDead(joiningPort: SiloPort);
        table?.Cut(); // of a start that has failed
        table = new(cluster.Membership);
        store = cluster.Options.OpenStore is { } open ? await open(Datacenter.Value) : new MemoryReplicaStore(Disk);
        process = new object();

        // In the environment "Development", every host of Orleans analyzes all serializers at its start.
        var host = await Task.Run(() => TestClusterHostFactory.CreateSiloHost(orleansName, configuration, builder => builder
            .UseEnvironment(Environments.Production)
            .ConfigureAppConfiguration(static sources => sources.AddInMemoryCollection(MultiDc.Client.Hosting.SettingsFile.NoApplication))
            .ConfigureLogging(logging => cluster.Log.AddTo(logging, Name))
            .UseOrleans(Configure)));
        using var patience = new CancellationTokenSource(StartPatience);
        try
        {
            await Task.Run(() => host.StartAsync(patience.Token));
            return handle = new(orleansName, host, EndAsync);
        }
        catch (Exception exception)
        {
            // A real process would end now, with its replicas.
            await (joined.Task.IsCompleted ? EndAsync(host, new(canceled: true)) : FailedSilo.DisposeAsync(host));
            if (patience.IsCancellationRequested)
            {
                throw new TimeoutException($"{Name} has not started after {StartPatience}. {cluster.Log.DescribeEnd()}", exception);
            }

            throw;
        }
    }

    private void Configure(ISiloBuilder orleans)
    {
        orleans.Configure<SiloOptions>(options => options.SiloName = Name);
        orleans.Services.AddSingleton(Periods.Short);

        // The usual cache takes 9 MB at once. That turns the collection which Orleans forces at each start into a full one.
        orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
        orleans.Services.AddSingleton<IMembershipTable>(table!);
        orleans.Services.AddSingleton<IFatalErrorHandler>(new SurvivingErrorHandler(cluster.Log, Name));
        orleans.Services.AddSingleton<IReplicaStore>(_ => store!);
        orleans.Services.AddSingleton<IRaftTransport>(services => new FaultyRaftTransport(
            services.GetRequiredService<GrainRaftTransport>(), cluster.Raft, services.GetRequiredService<IDatacenterLinks>()));
        orleans.Services.AddSingleton<IProbeCalls>(
            services => new FaultyProbeCalls(services.GetRequiredService<GrainProbeCalls>(), cluster.Raft));

        // The check of connections stays on: it spares a silo that is only slow, and a crash resets its connections.
        orleans.Configure<ClusterMembershipOptions>(static membership =>
        {
            membership.ProbeTimeout = TimeSpan.FromSeconds(1);
            membership.MaxProbeTimeout = TimeSpan.FromSeconds(2);
            membership.NumMissedProbesLimit = 2;
            membership.TableRefreshTimeout = TimeSpan.FromSeconds(2);
        });
        orleans.Configure<ConnectionOptions>(static connection => connection.OpenConnectionTimeout = TimeSpan.FromSeconds(2));
        var watch = cluster.Connections.Watch(process!);
        SiloConnections.AddOutbound(orleans, watch);
        orleans.UseMultiDc(options =>
        {
            cluster.Configure(options, Datacenter.Value);
            Configuration?.Invoke(options);
        });
        FaultyGrain.AddTo(orleans.Services, cluster, Datacenter);
        orleans.Services.AddHostedService(services => ActivatorUtilities.CreateInstance<SiloStart>(services, joined));
        cluster.Options.ConfigureSilo?.Invoke(orleans);
    }

    // Orleans' own kill still writes to the membership table, and closes connections in good order. After a crash the threads are cleaned
    // up all the same, which a dead process would not need.
    private async Task EndAsync(IHost host, CancellationToken patience)
    {
        handle = null;
        var isCrash = patience.IsCancellationRequested;
        if (isCrash)
        {
            CutPower();
            cluster.Membership.NoteCrash(host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
            if (cluster.Options.Stores == TestStores.PerSilo)
            {
                Disk.Crash();
            }
            else
            {
                await store!.DisposeAsync();
            }
        }

        var startedAt = Stopwatch.GetTimestamp();
        try
        {
            await host.StopAsync(patience).WaitAsync(DisposePatience, CancellationToken.None);
        }
        catch (Exception exception) when (isCrash)
        {
            cluster.Log.Add($"{Name} after its crash: {exception.Message}");
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{Name} has not stopped after {DisposePatience}. {cluster.Log.DescribeEnd()}", exception);
        }

        table!.Cut();
        var stoppedAfter = Stopwatch.GetElapsedTime(startedAt);
        await ((IAsyncDisposable)host).DisposeAsync().AsTask().WaitAsync(DisposePatience, CancellationToken.None);
        cluster.Log.Add($"{Name} stopped after {stoppedAfter.TotalSeconds:0.0} s, "
            + $"was disposed of after {Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} s");
    }

    // Orleans ends the process when it learns that it was declared dead; this process is the test.
    private sealed class SurvivingErrorHandler(TestLog log, string name) : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => exception is not ObjectDisposedException;

        public void OnFatalException(object? sender, string? context, Exception? exception) =>
            log.Add($"{name} would end its process: {context} {exception?.Message}");
    }
}
