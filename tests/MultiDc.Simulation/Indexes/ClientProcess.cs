using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Simulation.Backups;
using MultiDc.Simulation.GlobalGrains;
using MultiDc.Simulation.Transactions;
using MultiDc.Simulation.Trips;
using Orleans.Configuration;

namespace MultiDc.Simulation.Indexes;

/// <summary>A process with the product's client, router and provider queues. After a kill, only its calls under way still arrive.</summary>
internal sealed class ClientProcess : IDatacenterLinks, IDisposable
{
    private static readonly IOptions<SiloMessagingOptions> Messaging = Options.Create(new SiloMessagingOptions());

    private readonly IndexWorld world;
    private readonly MultiDcClient client;
    private readonly ServiceProvider services;
    private readonly Link[] links;

    public ClientProcess(IndexWorld world, int site)
    {
        this.world = world;
        Local = ShardWorld.Places[site];
        Endpoint = world.Replicas.Length + site;
        Clock = new(world.Clock);
        links = Array.ConvertAll(ShardWorld.Places, place => new Link(world, this, place));
        var ring = new RingCache(this, Clock, NullLogger<RingCache>.Instance);
        var router = new ShardRouter(this, new(), Clock, world.Random.NextFraction, NullLogger<ShardRouter>.Instance);
        client = new(this, ring, router, new() { DefaultTimeout = world.Application.ClientTimeout }, Clock, world.Random.NextFraction);
        services = new ServiceCollection()
            .AddSingleton<TimeProvider>(Clock).AddSingleton<IMultiDcClient>(client).AddSingleton<IMeterFactory, SiloServices.Meters>()
            .AddSingleton<ProviderMetrics>()
            .AddSingleton(provider => new ProviderQueues(provider, Messaging, provider.GetRequiredService<ProviderMetrics>())
            {
                Jitter = world.Random.NextFraction,
            })
            .BuildServiceProvider();
    }

    public DatacenterId Local { get; }

    public IReadOnlyList<DatacenterId> Datacenters => ShardWorld.Places;

    public int Endpoint { get; }

    public ProcessClock Clock { get; }

    public IMultiDcClient Client => client;

    /// <summary>It holds only a few states.</summary>
    public KnownStates KnownStates => field ??= new(services.GetRequiredService<ProviderMetrics>()) { MaxBytes = 8_000 };

    public ProviderConnection Connect(QueueKind queue) =>
        new(services, new MultiDcStorageOptions { Application = "shop", Keyspace = IndexWorld.KeyspaceName }) { Queue = queue };

    /// <summary>Never ends after a kill.</summary>
    public Task StayAliveAsync() => Clock.IsKilled ? new TaskCompletionSource().Task : Task.CompletedTask;

    public async Task PauseAsync(TimeSpan mean)
    {
        await world.DelayAsync(world.Random.Around(mean));
        await StayAliveAsync();
    }

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = Array.Find(links, one => one.Datacenter == datacenter);
        return link is not null;
    }

    public void Dispose()
    {
        Clock.IsKilled = true;
        services.Dispose();
        client.Dispose();
    }

    private sealed class Link(IndexWorld world, ClientProcess owner, DatacenterId datacenter) : IDatacenterLink
    {
        private readonly Dictionary<string, ReplicaCalls> replicas = [];

        public DatacenterId Datacenter => datacenter;

        public TimeSpan? RoundTripTime => datacenter == owner.Local ? TimeSpan.Zero : 2 * world.Plan.Between.Delay;

        // The router uses the local follower only if the leader is far enough away.
        public TimeSpan? Distance => RoundTripTime;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            if (typeof(TGrain) == typeof(IRingGrain))
            {
                grain = DispatchProxy.Create<TGrain, KnownRing.RingGrain>();
                ((KnownRing.RingGrain)(object)grain).Ring = world.View.Ring;
                return true;
            }

            if (!replicas.TryGetValue(key, out var calls))
            {
                Invariant.Require(ReplicaAddress.TryParse(key, out var address), "a client calls only the ring and replicas");
                replicas[key] = calls = new(world, owner, world.ReplicaAt(world.Find(address.Shard), address.Place));
            }

            grain = (TGrain)(object)calls;
            return true;
        }
    }
}
