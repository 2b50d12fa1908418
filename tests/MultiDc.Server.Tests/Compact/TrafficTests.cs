using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Transport;
using MultiDc.Storage;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Compact;

/// <summary>Counts what two datacenters, each an Orleans cluster, send to each other's gateway.</summary>
[Trait("Tier", "cluster")]
public sealed class TrafficTests : IAsyncLifetime
{
    private const string SystemName = "traffic";

    private readonly TestLog log = new();
    private readonly Dictionary<string, GatewayTap> taps = new() { ["east"] = new(), ["west"] = new() };
    private readonly List<IHost> silos = [];
    private long messages;

    private long SentBytes => taps.Values.Sum(static tap => tap.SentBytes);

    public Task InitializeAsync()
    {
        silos.AddRange(taps.Keys.Select(BuildSilo));
        return Task.WhenAll(silos.Select(static silo => silo.StartAsync()));
    }

    public async Task DisposeAsync()
    {
        foreach (var silo in silos)
        {
            await silo.StopAsync();
            await ((IAsyncDisposable)silo).DisposeAsync();
        }

        foreach (var tap in taps.Values)
        {
            await tap.DisposeAsync();
        }
    }

    [Fact]
    public async Task Idle_messages_are_short_and_values_are_sent_as_they_are()
    {
        var client = silos[0].Services.GetRequiredService<IMultiDcClient>();
        var value = new byte[3000];
        await Poll.UntilAsync(
            "a write is applied", () => client.PutAsync("default", "k"u8.ToArray(), value), static result => result is Applied,
            _ => log.DescribeEnd(), MultiDcTestCluster.Patience);
        Assert.Contains(taps.Values, tap => tap.HasSeen(value));

        // Without records, the average is about 500 bytes. A round may include the last messages of the system's start.
        await Poll.UntilAsync(
            "the average message has at most 60 bytes", MeasureAverageAsync, static bytes => bytes <= 60,
            static bytes => $"it has {bytes}", MultiDcTestCluster.Patience);
    }

    private async Task<long> MeasureAverageAsync()
    {
        var bytesBefore = SentBytes;
        var before = Volatile.Read(ref messages);
        var after = await Poll.UntilAsync(
            "enough messages have arrived", () => Task.FromResult(Volatile.Read(ref messages)), count => count >= before + 100,
            _ => log.DescribeEnd(), MultiDcTestCluster.Patience);
        return (SentBytes - bytesBefore) / (after - before);
    }

    private IHost BuildSilo(string datacenter)
    {
        var siloPort = TestPorts.Next();
        var gatewayPort = TestPorts.Next();
        taps[datacenter].LeadTo(gatewayPort);
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = datacenter });
        log.AddTo(builder.Logging, datacenter);
        builder.UseOrleans(orleans =>
        {
            orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
            orleans.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, siloPort));
            orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (datacenter, SystemName));
            orleans.ConfigureEndpoints(IPAddress.Loopback, siloPort, gatewayPort, listenOnAnyHostAddress: false);
            orleans.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(new(new(SystemName, Guid.NewGuid()))));
            orleans.Services.AddSingleton(Periods.Short);
            orleans.UseMultiDc(options =>
            {
                (options.ClusterId, options.Datacenter, options.SiloKey) = (SystemName, datacenter, new('k', 32));
                (options.RingRefreshPeriod, options.FoundingDelay) = (TimeSpan.FromSeconds(1), TimeSpan.Zero);
                options.AvoidDegradedSilos = false;
                options.Keyspaces.Add(new() { Name = "default", ShardCount = 4 });
                foreach (var (name, tap) in taps)
                {
                    options.Datacenters.Add(new() { Name = name, Gateways = [tap.Address] });
                }
            });

            // This comes after MultiDc's middleware, so it sees Orleans' messages.
            orleans.Services.PostConfigure<SiloConnectionOptions>(ports => ports.ConfigureGatewayInboundConnection(
                pipe => pipe.Use(next => connection => GuardedInput.RunAsync(connection, next, _ => Interlocked.Increment(ref messages)))));
        });
        return builder.Build();
    }
}
