using Microsoft.Extensions.Configuration;
using MultiDc.Client;
using MultiDc.Routing;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using MultiDc.TestingHost.Cluster;
using Orleans.TestingHost;

namespace MultiDc.TestingHost;

/// <summary>
/// Several datacenters in this process, for tests with any framework. They are one Orleans <see cref="Orleans.TestingHost.TestCluster"/>,
/// over TCP on the loopback address, with disks in memory. Grains, placement, membership and Raft are the real ones.
/// </summary>
public sealed partial class MultiDcTestCluster : IAsyncDisposable
{
    private readonly TestClusterPortAllocator ports = new();
    private readonly ClusterClients clients;
    private int isDisposed;

    private MultiDcTestCluster(MultiDcTestClusterOptions options)
    {
        Options = options;
        Certificates = options.UseTls ? new(options.Datacenters) : null;
        clients = new(this);
        var orleans = new TestClusterOptions
        {
            ClusterId = OrleansId,
            ServiceId = OrleansId,
            ConfigureFileLogging = false,
            ConnectionTransport = ConnectionTransportType.TcpSocket,
            ClientBuilderConfiguratorTypes = { typeof(ClusterClients.Configurator).AssemblyQualifiedName },
        };
        TestCluster = new(orleans, [.. new ConfigurationBuilder().AddInMemoryCollection(orleans.ToDictionary()).Sources], ports)
        {
            CreateSiloAsync = CreateSiloAsync,
        };
    }

    /// <summary>What it looks like.</summary>
    public MultiDcTestClusterOptions Options { get; }

    /// <summary>
    /// Orleans' own cluster, for example to deactivate or migrate a grain. It can stop, kill and restart silos, but not add any.
    /// </summary>
    public TestCluster TestCluster { get; }

    /// <summary>All silos, up or down, by datacenter and name.</summary>
    public IReadOnlyList<TestSilo> Silos { get; private set; } = [];

    /// <summary>The client in the first datacenter.</summary>
    public IMultiDcClient Client => ClientIn(Options.Datacenters[0]);

    /// <summary>The Orleans client, for calls to your grains. It uses the gateways of all datacenters.</summary>
    public IClusterClient Grains => TestCluster.Client;

    /// <summary>The services of the application that <see cref="Client"/> and <see cref="Grains"/> are in.</summary>
    public IServiceProvider ClientServices => TestCluster.ServiceProvider;

    /// <summary>What all silos and clients have logged.</summary>
    public TestLog Log { get; } = new();

    /// <summary>What Orleans calls the cluster and its service.</summary>
    public string OrleansId { get; } = $"multidc-test-{Guid.NewGuid():N}";

    /// <summary>Clients, one in each datacenter.</summary>
    internal IReadOnlyDictionary<DatacenterId, IMultiDcClient> Clients => clients.ByDatacenter;

    /// <summary>Which Raft messages are lost.</summary>
    internal RaftFaults Raft { get; } = new();

    internal NetworkFaults Network { get; } = new();

    internal MembershipTable Membership { get; } = new();

    internal ConnectionFaults Connections { get; } = new();

    internal ClusterCertificates? Certificates { get; }

    /// <summary>Starts the silos and the clients, and waits until every shard has a leader.</summary>
    /// <param name="options">What the cluster looks like. Null: three datacenters with one silo each.</param>
    /// <exception cref="ArgumentException">The options describe no cluster.</exception>
    /// <exception cref="Microsoft.Extensions.Options.OptionsValidationException">The silos refuse their options.</exception>
    /// <exception cref="TimeoutException">The system did not start within two minutes. The message ends with the log.</exception>
    public static async Task<MultiDcTestCluster> StartAsync(MultiDcTestClusterOptions? options = null)
    {
        if (options?.DescribeProblem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(options));
        }

        var cluster = new MultiDcTestCluster(options ?? new());
        try
        {
            await cluster.DeployAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>A silo by its name, such as <c>dc1/silo-1</c>.</summary>
    public TestSilo Silo(string name) => Silos.FirstOrDefault(silo => silo.Name == name)
        ?? throw new ArgumentException($"there is no silo '{name}'; there are {string.Join(", ", Silos)}", nameof(name));

    /// <summary>
    /// The client in a datacenter. Cuts and delays of that datacenter apply to it. It outlives the datacenter's silos, and then uses the
    /// others.
    /// </summary>
    public IMultiDcClient ClientIn(string datacenter) => Clients[IdOf(datacenter)];

    /// <summary>Ends the clients, and kills the silos.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isDisposed, 1) != 0)
        {
            return;
        }

        try
        {
            await Task.WhenAll(applicationSilos.Select(static silo => silo.KillAsync()));
            await clients.DisposeAsync();
            await Task.WhenAll(Silos.Select(static silo => silo.CancelStartAsync()));

            // Silos that stop in good order at the same time wait for each other's answers, for up to 30 s.
            await KillAsync(Silos);
        }
        finally
        {
            await TestCluster.DisposeAsync();
            Certificates?.Dispose();
        }
    }

    /// <summary>An empty disk with an identity of its own.</summary>
    internal static MemoryDisk NewDisk() => new(new("multidc", Guid.NewGuid()));

    internal void Configure(MultiDcOptions options, string datacenter)
    {
        options.SiloKey = OrleansId;
        ConfigureTopology(options, datacenter);
        options.Keyspaces.Add(new() { Name = "default", ShardCount = Options.ShardCount, HasTransactions = Options.Transactions });
        options.RingRefreshPeriod = Options.RingRefreshPeriod;
        options.FoundingDelay = TimeSpan.Zero;
        options.ReplaceLostStores = Options.ReplaceLostStores;
        options.ElectionTimeoutTicks = (int)(Options.ElectionTimeout / options.TickInterval);

        // A busy test machine makes silos look degraded, and their leaders would move in the middle of a test.
        options.AvoidDegradedSilos = false;
        Certificates?.ConfigureSilo(options);
        Options.ConfigureSiloOptions?.Invoke(options);
    }

    // No gateways: all datacenters are in this one Orleans cluster.
    internal void ConfigureTopology(MultiDcTopologyOptions options, string datacenter)
    {
        options.Datacenter = datacenter;
        foreach (var name in Options.Datacenters)
        {
            options.Datacenters.Add(new() { Name = name, Witness = Options.Witnesses.Contains(name) });
        }
    }

    private DatacenterId IdOf(string datacenter) => Options.Datacenters.Contains(datacenter) ? new(datacenter)
        : throw new ArgumentException(
            $"there is no datacenter '{datacenter}'; there are {string.Join(", ", Options.Datacenters)}", nameof(datacenter));

    // No leader is elected before all silos are up, so that the replicas are founded on all of them, and not on whichever came first.
    private async Task DeployAsync()
    {
        var silos = new List<TestSilo>();
        foreach (var datacenter in Options.Datacenters)
        {
            var shared = NewDisk();
            for (var i = 1; i <= Options.SilosPerDatacenter + (Options.ExtraSiloIn.Contains(datacenter) ? 1 : 0); i++)
            {
                var disk = Options.Stores == TestStores.PerDatacenter ? shared : NewDisk();
                silos.Add(new(this, datacenter, $"{datacenter}/silo-{i}", silos.Count, disk));
            }
        }

        (TestCluster.Options.BaseSiloPort, TestCluster.Options.BaseGatewayPort) = AllocatePorts(silos.Count);
        Silos = silos;
        var starting = silos.Where(silo => !Options.InitiallyDown.Contains(silo.Name)).ToArray();
        if (!Options.ElectWhileStarting)
        {
            Raft.CutAll(Options.Datacenters.Select(IdOf));
        }

        var starts = starting.Select(static silo => silo.StartAsync()).ToArray();
        var joined = await Task.WhenAll(starting.Select(static silo => silo.WaitUntilJoinedAsync()));
        if (!Options.ElectWhileStarting)
        {
            await WaitUntilAcquaintedAsync(joined, starts);
        }

        // Startup tasks may wait for leaders. If one silo fails, the others may wait in vain.
        Raft.Heal();
        await foreach (var start in Task.WhenEach(starts))
        {
            await start;
        }

        await clients.StartAsync();
        if (Options.WaitsForFounding)
        {
            await WaitUntilAllRunAsync();
        }
    }

    private async Task<SiloHandle> CreateSiloAsync(string name, IConfiguration configuration)
    {
        var port = configuration.GetValue<int>("Orleans:Endpoints:SiloPort");
        var silo = Silos.FirstOrDefault(one => one.SiloPort == port)
            ?? throw new NotSupportedException("A silo must belong to a datacenter. Raise SilosPerDatacenter instead of adding one");
        return await silo.CreateProcessAsync(name, configuration);
    }

    // A silo that does not know another one yet would found that one's replicas, and keep them.
    private async Task WaitUntilAcquaintedAsync(ISiloTopology[] starting, Task[] starts)
    {
        foreach (var topology in starting)
        {
            await WaitAsync(
                "the silos know each other",
                () => Task.FromResult(Options.Datacenters.Sum(datacenter => topology.SilosOf(new(datacenter)).Count)),
                known => known == starting.Length || starts.Any(static start => start.IsFaulted || start.IsCanceled),
                known => $"one knows {known} of {starting.Length}");
        }
    }

    // Systems that run on the same machine, such as the demo, have fixed ports like 12001 and 13080. Their silos are not always up.
    internal (int Silo, int Gateway) AllocatePorts(int silos)
    {
        while (true)
        {
            var (silo, gateway) = ports.AllocateConsecutivePortPairs(silos);
            if (!Enumerable.Range(silo, silos).Concat(Enumerable.Range(gateway, silos)).Any(static port => port % 1000 < 100))
            {
                return (silo, gateway);
            }
        }
    }
}
