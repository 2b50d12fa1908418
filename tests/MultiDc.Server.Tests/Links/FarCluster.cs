using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Ring;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;

namespace MultiDc.Server.Tests.Links;

/// <summary>
/// An Orleans cluster whose gateways are behind links that can be cut. Orleans' clients speak to a gateway under the address that its silo
/// names, so it is the link's, and the silo listens elsewhere.
/// </summary>
internal sealed class FarCluster : IAsyncDisposable
{
    public const string Id = "far";

    private readonly List<IHost> silos = [];

    private FarCluster()
    {
    }

    public List<StallingProxy> Gateways { get; } = [];

    public static async Task<FarCluster> StartAsync(int silos)
    {
        var cluster = new FarCluster();
        var ports = FreePorts(2 * silos);
        for (var i = 0; i < silos; i++)
        {
            var (siloPort, listenPort) = (ports[2 * i], ports[(2 * i) + 1]);
            var gateway = new StallingProxy(listenPort);
            cluster.Gateways.Add(gateway);
            var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = $"far silo {i}" });
            builder.UseOrleans(orleans =>
            {
                orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
                orleans.Services.AddSingleton(Options.Create(new MultiDcOptions { ClusterId = Id }));
                orleans.Services.AddSingleton<IDatacenterLinks>(new FakeLinks(new(Id)));
                orleans.Services.AddSingleton<ISiloTopology>(new NoSilos());
                orleans.Services.AddSingleton<OpenPorts>().AddSingleton(TestGate.Open).AddSingleton<SiloKeyCheck>();
                orleans.Services.AddSingleton<IBackupIdentityStore, NoBackups>().AddSingleton<RingView>();
                orleans.Services.AddSingleton(new HealthMonitor(new(new(Id), "far", Process: 1, new())));
                orleans.AddGrainDirectory(SiloLocalGrainDirectory.Name, static (_, _) => new SiloLocalGrainDirectory());
                orleans.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, ports[0]));
                orleans.Configure<ClusterOptions>(static options => (options.ClusterId, options.ServiceId) = (Id, Id));
                orleans.Configure<EndpointOptions>(options =>
                {
                    options.AdvertisedIPAddress = IPAddress.Loopback;
                    (options.SiloPort, options.GatewayPort) = (siloPort, gateway.Port);
                    options.GatewayListeningEndpoint = new(IPAddress.Loopback, listenPort);
                });
            });
            var host = builder.Build();
            cluster.silos.Add(host);
            await host.StartAsync();
        }

        return cluster;
    }

    public async ValueTask DisposeAsync()
    {
        // The first one has the membership table, which the others need while they stop.
        foreach (var silo in Enumerable.Reverse(silos))
        {
            await silo.StopAsync();
            silo.Dispose();
        }

        foreach (var gateway in Gateways)
        {
            await gateway.DisposeAsync();
        }
    }

    private static int[] FreePorts(int count) => [.. Enumerable.Range(0, count).Select(static _ => Testing.TestPorts.Next())];

    private sealed class NoBackups : IBackupIdentityStore
    {
        public Task<string?> ReadAsync() => Task.FromResult<string?>(null);

        public Task<bool> TryReplaceAsync(string? expected, string value) => Task.FromResult(false);
    }

    private sealed class NoSilos : ISiloTopology
    {
        public long View => 0;

        public IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter) => [];

        public string Describe() => "";
    }
}
