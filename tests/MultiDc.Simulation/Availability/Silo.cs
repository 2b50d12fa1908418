using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using MultiDc.Storage;

namespace MultiDc.Simulation.Availability;

/// <summary>The services that the replicas of one silo share.</summary>
internal sealed class Silo : ITickSource, IDisposable
{
    private readonly AvailabilityWorld world;
    private Action? ticks;

    public Silo(AvailabilityWorld world, int site, int number)
    {
        this.world = world;
        Number = number;
        Datacenter = Layout.DatacenterAt(site);
        Machine = new(world, site, $"{Datacenter}/silo-{number + 1}");
        Settings = new() { Datacenter = Datacenter.Value, LeaderLeases = world.Plan.Layout.HasLeaderLeases };
        View = new(Options.Create(Settings));
        Disk = new(world);
        Store = new SimulatedStore(Disk.Device);
        Judge = new(Store, new(Store), world.Metrics, Machine, world.Logger);
        Transport = new(world, this);
        Probes = new(Transport, Machine.Scheduler, Machine, world.Metrics, world.Logger);
        Load = new(static () => StoreLoad.None, Machine) { Run = static measure => measure() };
        Health = new(new(Datacenter, Machine.ToString(), world.NextNumber(), Settings));

        // Permissions are off, so nothing but their mode is read.
        var access = new AccessKeeper(Options.Create(Settings), null!, null!, Machine, NullLogger<AccessKeeper>.Instance);
        Owners = new(new(access, null!, null!, null!, null!, null!));
    }

    /// <summary>Its index within its datacenter.</summary>
    public int Number { get; }

    public DatacenterId Datacenter { get; }

    public Machine Machine { get; }

    public MultiDcOptions Settings { get; }

    public RingView View { get; }

    public SiloDisk Disk { get; }

    public IReplicaStore Store { get; }

    public RollbackDetector Judge { get; }

    public SiloTransport Transport { get; }

    public SiloProbes Probes { get; }

    public SiloLoad Load { get; }

    public HealthMonitor Health { get; }

    public ModelLinks Links { get; private set; } = null!;

    /// <summary>Sends the steps of transactions to other shards.</summary>
    public ShardRouter Router => field ??= new(Links, new(), Machine, world.Random.NextFraction, NullLogger<ShardRouter>.Instance);

    public LeaseOwners Owners { get; }

    public LocalStamps Stamps { get; } = new();

    public QuickestStores Quickest { get; } = new();

    // Only a listener of the metrics would read the reports of replicas.
    public SiloMetrics Requests { get; } = new(null, replicas: null!);

    public IEnumerable<HostedReplica> Hosted => world.Replicas.Values.Where(replica => replica.Silo == this);

    /// <summary>Call this when all silos exist.</summary>
    public void Start()
    {
        Links = new(world, Machine);
        foreach (var link in Links.Direct)
        {
            link.Severed += () => Miss(link.Datacenter);
        }

        Machine.Every(Settings.TickInterval, () => ticks?.Invoke());
        new ModelProber(world, this).Start();
        new ModelMover(world, this).Start();
    }

    public SystemDescription Describe() => new(
        "simulation", world.Plan.Layout.Datacenters,
        [.. Links.Direct.Where(link => link.IsUp && !Health.IsSilent(link.Datacenter)).Select(static link => link.Datacenter)])
    {
        Protocol = SiloProtocol.Current,
        Unsteady = [.. world.Plan.Layout.Datacenters.Where(Health.IsUnsteady)],
    };

    public IDisposable Register(Action tick)
    {
        ticks += tick;
        return new Registration(this, tick);
    }

    public void Dispose() => Requests.Dispose();

    public override string ToString() => Machine.ToString();

    private void Miss(DatacenterId datacenter)
    {
        foreach (var replica in Hosted)
        {
            replica.Running?.Miss(datacenter);
        }
    }

    private sealed class Registration(Silo silo, Action tick) : IDisposable
    {
        public void Dispose()
        {
            silo.ticks -= tick;
            silo.world.Note("TicksEnded", silo);
        }
    }
}
