using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Configuration;

namespace MultiDc.Deadlines.Tests.Support;

/// <summary>
/// The clusters eu and us over MultiDc in memory, with one silo each. A grain's key such as "us-7" names its home. Leases never expire.
/// </summary>
public class World : IAsyncLifetime
{
    private static int lastPort = Random.Shared.Next(1000);

    private readonly ConcurrentDictionary<string, IHost> hosts = new();
    private readonly ConcurrentDictionary<string, WriteFault> faults = new();

    public InMemoryMultiDc Store { get; } = new();

    public MultiDcKeyspace Keyspace => Store.Client.Keyspace("default");

    public ConcurrentDictionary<string, Script> Scripts { get; } = new();

    public LogLines Log { get; } = new();

    /// <summary>All keys of each write that a silo has sent.</summary>
    public ConcurrentQueue<string[]> Writes { get; } = new();

    /// <summary>The key or prefix of each read that a silo has sent.</summary>
    public ConcurrentQueue<string> Reads { get; } = new();

    public IServiceProvider this[string silo] => hosts[silo].Services;

    /// <summary>Gives a fault to the next write whose first key begins so.</summary>
    public void OnNextWrite(string prefix, WriteFault fault) => faults[prefix] = fault;

    public Task AdvanceAsync(TimeSpan by) => TestDeadlines.AdvanceAsync(hosts.Values.Select(static host => host.Services), by);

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

    public virtual async Task InitializeAsync()
    {
        await Task.WhenAll(StartAsync("eu"), StartAsync("us"));
        await SettleAsync();
    }

    /// <summary>Waits until all silos have a lease, and know the others' classes.</summary>
    public Task SettleAsync() => UntilAsync(() => hosts.Values.Select(static host => host.Services.GetRequiredService<LocalSilo>())
        .All(one => one.Lease is not null && one.View.Silos.Count == hosts.Count && one.View.HasAllReports));

    public async Task DisposeAsync()
    {
        await Task.WhenAll(hosts.Keys.Select(StopAsync));
        Store.Dispose();
    }

    public IHost Build(string cluster, Action<ISiloBuilder>? configure = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
        builder.Logging.AddProvider(Log);
        builder.Services.AddSingleton(Scripts).AddSingleton(Store.CreateClient(new() { OnWrite = OnWrite, OnRead = OnRead }));
        builder.UseOrleans(silo =>
        {
            silo.ConfigureEndpoints(IPAddress.Loopback, FreePort(), 0)
                .Configure<ClusterOptions>(options => options.ClusterId = cluster)
                .Configure<SiloMessagingOptions>(static options => options.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero)
                .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().AddMultiDcStreams("events")
                .UseMultiDcGlobalGrains(static options =>
                {
                    options.LeaseTime = TimeSpan.FromHours(10);
                    options.Home = static grain => $"{grain.Key}".Split('-')[0];
                    options.FollowCallersOfStoredGrains = true;
                });
            configure?.Invoke(silo);
        });
        return builder.Build();
    }

    public async Task StartAsync(string cluster, Action<ISiloBuilder>? configure = null)
    {
        var host = Build(cluster, configure);
        await host.StartAsync();
        hosts[cluster] = host;
    }

    public async Task StopAsync(string cluster)
    {
        Assert.True(hosts.TryRemove(cluster, out var host));
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    // Below the range from which the system takes the ports of outgoing connections.
    private static int FreePort()
    {
        for (var attempt = 0; ; attempt++)
        {
            var port = 17000 + (Interlocked.Increment(ref lastPort) % 990);
            using var probe = new TcpListener(IPAddress.Loopback, port);
            if (Record.Exception(() => probe.Start()) is not { } taken)
            {
                return port;
            }

            Assert.True(attempt < 990, taken.Message);
        }
    }

    private static string TextOf(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    private RejectionReason? OnRead(string keyspace, ReadOnlyMemory<byte> key)
    {
        Reads.Enqueue(TextOf(key));
        return null;
    }

    private WriteFault? OnWrite(string keyspace, WriteOperation write)
    {
        Writes.Enqueue(write is BatchOperation batch ? [.. batch.Then.Select(static step => TextOf(step.Key))] : [TextOf(write.Key)]);
        var armed = faults.Keys.FirstOrDefault(TextOf(write.Key).StartsWith);
        return armed is not null && faults.TryRemove(armed, out var fault) ? fault : null;
    }
}

/// <summary>Its tests run one after another, so each may advance the clock of deadlines.</summary>
[CollectionDefinition(nameof(World))]
public sealed class SharingWorld : ICollectionFixture<World>;
