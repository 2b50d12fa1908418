using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Hosting;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Datacenters with one silo and an Orleans cluster each. Each start has a configuration of its own.</summary>
internal sealed class LoneSilos : IAsyncDisposable
{
    private const string SystemName = "lone";
    private static readonly string[] All = ["east", "west", "north"];

    private readonly TestClusterPortAllocator ports = new();
    private readonly Dictionary<string, MemoryDisk> disks = [];
    private readonly Dictionary<string, IHost> running = [];
    private readonly int siloPort;
    private readonly int gatewayPort;

    public LoneSilos() => (siloPort, gatewayPort) = ports.AllocateConsecutivePortPairs(All.Length);

    public TestLog Log { get; } = new();

    public string GatewayOf(string datacenter) => $"127.0.0.1:{gatewayPort + Array.IndexOf(All, datacenter)}";

    public T Get<T>(string datacenter)
        where T : notnull => running[datacenter].Services.GetRequiredService<T>();

    public void Wipe(string datacenter) => disks.Remove(datacenter);

    public async Task StartAsync(string datacenter, string[] known, TimeSpan foundingDelay = default, Action<ISiloBuilder>? more = null)
    {
        var number = Array.IndexOf(All, datacenter);
        disks.TryAdd(datacenter, new(new(SystemName, Guid.NewGuid())));
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = datacenter });
        Log.AddTo(builder.Logging, datacenter);
        builder.UseOrleans(orleans =>
        {
            orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
            orleans.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, siloPort + number));
            orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (datacenter, SystemName));
            orleans.Configure<SiloOptions>(options => options.SiloName = $"{datacenter}/silo");
            orleans.ConfigureEndpoints(IPAddress.Loopback, siloPort + number, gatewayPort + number, listenOnAnyHostAddress: false);
            orleans.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disks[datacenter]));
            orleans.Services.AddSingleton(Basics.Periods.Short);
            orleans.UseMultiDc(options =>
            {
                (options.ClusterId, options.Datacenter, options.SiloKey) = (SystemName, datacenter, new('k', 32));
                (options.RingRefreshPeriod, options.FoundingDelay) = (TimeSpan.FromMilliseconds(200), foundingDelay);
                options.Keyspaces.Add(new() { Name = "default", ShardCount = 1 });
                foreach (var name in known)
                {
                    options.Datacenters.Add(new() { Name = name, Gateways = { GatewayOf(name) } });
                }
            });
            more?.Invoke(orleans);
        });
        await (running[datacenter] = builder.Build()).StartAsync();
    }

    public async Task StopAsync(string datacenter)
    {
        running.Remove(datacenter, out var host);
        await host!.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    public ServiceProvider Connect(string datacenter) => new ServiceCollection().AddLogging(logging => Log.AddTo(logging, "client"))
        .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            (options.ClusterId, options.Datacenter) = (SystemName, datacenter);
            options.Datacenters.Add(new()
            {
                Name = datacenter, Gateways = { GatewayOf(datacenter) }, OrleansClusterId = datacenter, OrleansServiceId = SystemName,
            });
        }).BuildServiceProvider();

    /// <summary>Starts an application that reaches a datacenter through its own Orleans client.</summary>
    public async Task<IHost> StartApplicationAsync(string datacenter, Action<IClientBuilder> more)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "application" });
        Log.AddTo(builder.Logging, "application");
        builder.UseOrleansClient(orleans =>
        {
            orleans.UseStaticClustering(IPEndPoint.Parse(GatewayOf(datacenter)));
            orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (datacenter, SystemName));
            orleans.UseMultiDc(options =>
            {
                (options.ClusterId, options.Datacenter) = (SystemName, datacenter);
                options.Datacenters.Add(new() { Name = datacenter });
            });
            more(orleans);
        });
        var application = builder.Build();
        await application.StartAsync();
        return application;
    }

    public Task UntilLoggedAsync(string text) => UntilAsync(
        $"the log says: {text}", () => Task.FromResult(Log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal))),
        static says => says);

    public async Task<T> UntilAsync<T>(string what, Func<Task<T>> look, Func<T, bool> good)
    {
        try
        {
            return await Poll.UntilAsync(what, look, good, static seen => $"{seen}", MultiDcTestCluster.Patience);
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{exception.Message}\nThe log ends:\n{string.Join('\n', Log.Lines.TakeLast(40))}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(running.Keys.ToArray().Select(StopAsync));
        ports.Dispose();
    }
}
