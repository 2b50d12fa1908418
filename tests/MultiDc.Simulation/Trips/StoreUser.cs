using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Session;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.AspNetCore;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing.Shards;
using MultiDc.Simulation.Availability;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Trips;

/// <summary>An application's process in one datacenter, with the product's client, locks, cache and Orleans providers.</summary>
internal sealed class StoreUser : IDisposable
{
    private const string Application = "shop";

    private readonly MultiDcClient client;
    private readonly ServiceProvider services;

    public StoreUser(AvailabilityWorld world, int site)
    {
        Datacenter = Layout.DatacenterAt(site);
        var keyspace = world.Data.Name;
        var machine = new Machine(world, site, $"{Datacenter}/client") { IsClient = true };
        var links = new Availability.ModelLinks(world, machine);
        var ring = new RingCache(new KnownRing(world.Silos[site]), machine, NullLogger<RingCache>.Instance);
        var router = new ShardRouter(links, new(), machine, world.Random.NextFraction, NullLogger<ShardRouter>.Instance);
        client = new(links, ring, router, new(), machine, world.Random.NextFraction);
        services = new ServiceCollection()
            .AddSingleton<TimeProvider>(machine).AddSingleton<IMultiDcClient>(client).AddSingleton<IMeterFactory, SiloServices.Meters>()
            .AddSingleton<ProviderMetrics>().AddSingleton<ProviderQueues>()
            .AddMultiDcCache(options => (options.Application, options.Keyspace) = (Application, keyspace))
            .BuildServiceProvider();

        Keyspace = client.Keyspace(keyspace);
        Locks = new(client, machine, world.Random.NextFraction);
        Reminders = new(services, Options.Create(new MultiDcReminderTableOptions { Application = Application, Keyspace = keyspace }));
        var connection = new ProviderConnection(services, new MultiDcStorageOptions { Application = Application, Keyspace = keyspace });
        States = new(connection, new(connection, NullLogger.Instance), new(services.GetRequiredService<ProviderMetrics>()));
    }

    public DatacenterId Datacenter { get; }

    public MultiDcKeyspace Keyspace { get; }

    public MultiDcLocks Locks { get; }

    public MultiDcReminderTable Reminders { get; }

    public StateStore States { get; }

    /// <summary>The session as ASP.NET Core's middleware creates it for a request. The middleware commits it at the end.</summary>
    public DistributedSession OpenSession(string key, bool isNew = false) => new(
        services.GetRequiredService<IDistributedCache>(), key, idleTimeout: TimeSpan.FromMinutes(20), Timeout.InfiniteTimeSpan,
        static () => true, NullLoggerFactory.Instance, isNew);

    public void Dispose()
    {
        Locks.Dispose();
        services.Dispose();
        client.Dispose();
    }
}
