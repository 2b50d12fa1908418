using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.Comparison.Processes;
using MultiDc.Comparison.Servers.Grain;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.Comparison.Streams;

/// <summary>An Orleans cluster in this process, with one stream provider.</summary>
internal sealed class StreamApplication(string name, IReadOnlyList<int> storeProcesses) : IAsyncDisposable
{
    private readonly List<IHost> silos = [];
    private IPEndPoint? primary;
    private int generation;

    public string Name => name;

    public bool IsPeer => name != StreamProviders.MultiDc;

    public ConcurrentDictionary<Guid, ProducerLedger> Ledgers { get; } = new();

    public async Task AddSiloAsync(int port, Action<HostApplicationBuilder> addProvider, CancellationToken cancellationToken)
    {
        primary ??= new(IPAddress.Loopback, port);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)
            .AddFilter("Orleans.Runtime.Silo", LogLevel.Error).AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton(Ledgers);
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(static cluster => cluster.ClusterId = cluster.ServiceId = GrainSilo.Cluster)
            .Configure<SiloMessagingOptions>(static messaging => messaging.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero)
            .UseDevelopmentClustering(primary)
            .ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0));
        addProvider(builder);
        var host = builder.Build();
        await host.StartAsync(cancellationToken);
        silos.Add(host);
    }

    public IServiceProvider SiloOf(int producer) => silos[producer % silos.Count].Services;

    public IAsyncStream<TimedEvent> GetStream(int producer, string key) => SiloOf(producer)
        .GetRequiredKeyedService<IStreamProvider>(name)
        .GetStream<TimedEvent>(ConsumerGrain.Namespace, $"{generation}-{key}");

    public TimeSpan ReadStoreTime() => TimeSpan.FromTicks(storeProcesses.Sum(static id => ServerProcess.ReadProcessorTime(id).Ticks));

    /// <summary>A peer polls only during its own turns, so that it takes no processor time from the other systems.</summary>
    public async Task SetPollingAsync(bool isOn)
    {
        if (!IsPeer)
        {
            return;
        }

        // Use new streams, because new agents would not find the old consumers' tokens in their caches.
        generation++;
        var command = isOn ? PersistentStreamProviderCommand.StartAgents : PersistentStreamProviderCommand.StopAgents;
        foreach (var silo in silos)
        {
            await silo.Services.GetRequiredKeyedService<IControllable>(name).ExecuteCommand((int)command, null);
        }
    }

    public async ValueTask DisposeAsync()
    {
        // The first silo holds the membership table.
        foreach (var silo in Enumerable.Reverse(silos))
        {
            await silo.StopAsync();
            await ((IAsyncDisposable)silo).DisposeAsync();
        }
    }
}
