using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Configuration;

namespace MultiDc.OrleansStreams.Tests.Support;

/// <summary>
/// The clusters eu and us over MultiDc in memory, with one silo each, and "client", a client of eu. The provider "events" has the default
/// options, and "quick" has short times, parks events and waits for no absent subscriber. A global grain's key such as "us/7" names its
/// home. Leases never expire.
/// </summary>
public class World : IAsyncLifetime
{
    private static int lastPort = Random.Shared.Next(1000);

    private readonly ConcurrentDictionary<string, IHost> hosts = new();
    private readonly ConcurrentDictionary<string, int> gateways = new();
    private readonly ConcurrentDictionary<string, WriteFault> faults = new();

    public World()
        : this(TimeProvider.System)
    {
    }

    protected World(TimeProvider storeClock) => Store = new(storeClock);

    public InMemoryMultiDc Store { get; }

    public MultiDcKeyspace Keyspace => Store.Client.Keyspace("default");

    public Journal Journal { get; } = new();

    public LogLines Log { get; } = new();

    internal ApplicationOrders Orders => new(Keyspace, "app");

    public IServiceProvider this[string host] => hosts[host].Services;

    public bool IsRunning(string host) => hosts.ContainsKey(host);

    public static string NewKey(string home = "any") => $"{home}/{Guid.NewGuid():N}";

    // Below the range from which the system takes the ports of outgoing connections.
    public static int FreePort()
    {
        for (var attempt = 0; ; attempt++)
        {
            var port = 19000 + (Interlocked.Increment(ref lastPort) % 990);
            using var probe = new TcpListener(IPAddress.Loopback, port);
            if (Record.Exception(() => probe.Start()) is not { } taken)
            {
                return port;
            }

            Assert.True(attempt < 990, taken.Message);
        }
    }

    public IAsyncStream<T> Stream<T>(string host, string space, string key, string provider = "events") =>
        this[host].GetRequiredKeyedService<IStreamProvider>(provider).GetStream<T>(StreamId.Create(space, key));

    public T Grain<T>(string host, string key)
        where T : IGrainWithStringKey => this[host].GetRequiredService<IGrainFactory>().GetGrain<T>(key);

    /// <summary>Gives a fault to the next write whose first key begins so.</summary>
    public void OnNextWrite(string prefix, WriteFault fault) => faults[prefix] = fault;

    public Task UntilAsync(Func<bool> isSo) => UntilAsync(() => Task.FromResult(isSo()));

    /// <summary>The limit is only for failing.</summary>
    public async Task UntilAsync(Func<Task<bool>> isSo)
    {
        for (var looks = 0; !await isSo(); looks++)
        {
            if (looks == 4000)
            {
                Assert.Fail($"It has not happened in time. {Log.Warnings()}");
            }

            await Task.Delay(20);
        }
    }

    /// <summary>Waits for as many lines in the journal, and compares them.</summary>
    public async Task ExpectAsync(string key, params string[] lines)
    {
        await UntilAsync(() => Journal[key].Length >= lines.Length);
        Assert.Equal(lines, Journal[key]);
    }

    public virtual async Task InitializeAsync()
    {
        await Task.WhenAll(StartSiloAsync("eu"), StartSiloAsync("us"));
        await StartClientAsync("client", "eu");
        await SettleAsync();
    }

    /// <summary>Waits until all silos have a lease, and know the others' classes.</summary>
    public Task SettleAsync() => UntilAsync(() =>
    {
        LocalSilo[] all = [.. hosts.Values.Select(static host => host.Services.GetService<LocalSilo>()).OfType<LocalSilo>()];
        return all.All(one => one.Lease is not null && one.View.Silos.Count == all.Length && one.View.HasAllReports);
    });

    public async Task DisposeAsync()
    {
        await Task.WhenAll(hosts.Keys.Except(gateways.Keys).Select(StopAsync));
        await Task.WhenAll(hosts.Keys.Select(StopAsync));
        Store.Dispose();
    }

    /// <summary>The silos "eu" and "eu2" are of the cluster eu.</summary>
    public Task StartSiloAsync(string name, Action<ISiloBuilder>? configure = null) => StartAsync(name, host => host.UseOrleans(silo =>
    {
        silo.Services.AddSingleton(Store.CreateClient(new ClientFaults { OnWrite = (_, write) => TakeFault(write.Key) }));
        silo.ConfigureEndpoints(IPAddress.Loopback, FreePort(), gateways[name] = FreePort())
            .Configure<ClusterOptions>(options => options.ClusterId = name.TrimEnd('2'))
            .Configure<SiloMessagingOptions>(static options => options.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero)
            .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault();
        (configure ?? ConfigureSilo)(silo);
        silo.AddIncomingGrainCallFilter<Clusters.HidingFilter>();
    }));

    public Task StartClientAsync(string name, string silo, Action<IClientBuilder>? configure = null) =>
        StartAsync(name, host => host.UseOrleansClient(client =>
        {
            client.UseStaticClustering(new IPEndPoint(IPAddress.Loopback, gateways[silo]))
                .Configure<ClusterOptions>(options => options.ClusterId = silo.TrimEnd('2'));
            (configure ?? ConfigureClient)(client);
        }));

    public async Task StopAsync(string name)
    {
        Assert.True(hosts.TryRemove(name, out var host));
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    public virtual void ConfigureSilo(ISiloBuilder silo) => silo.AddMultiDcStreams("events").AddMultiDcStreams("quick", MakeQuick)
        .AddBroadcastChannel("channel").UseMultiDcGlobalGrains(static options =>
        {
            options.AllApplicationGrains = false;
            options.LeaseTime = TimeSpan.FromHours(10);
            options.Home = static grain => $"{grain.Key}".Split('/')[0];
        });

    public virtual void ConfigureClient(IClientBuilder client) =>
        client.AddMultiDcStreams("events").AddMultiDcStreams("quick").Services.Configure<MultiDcStreamOptions>("quick", MakeQuick);

    private static void MakeQuick(MultiDcStreamOptions options)
    {
        options.Retention = TimeSpan.Zero;
        options.MaxBacklogBytes = 10_000;
        options.WaitForAbsentSubscribers = false;
        options.ParkPoisonEvents = true;
        options.PoisonTimeout = options.AbsenceTimeout = TimeSpan.FromMilliseconds(200);
        options.IdleTimeout = options.ScanPeriod = TimeSpan.FromSeconds(1);
    }

    private WriteFault? TakeFault(ReadOnlyMemory<byte> key) =>
        faults.Keys.FirstOrDefault(Encoding.UTF8.GetString(key.Span).StartsWith) is { } armed && faults.TryRemove(armed, out var fault)
            ? fault
            : null;

    private async Task StartAsync(string name, Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
        builder.Logging.AddProvider(Log);
        builder.Services.AddSingleton(Journal);
        configure(builder);
        var host = builder.Build();
        await host.StartAsync();
        hosts[name] = host;
    }
}

[CollectionDefinition(nameof(World))]
public sealed class SharingWorld : ICollectionFixture<World>;
