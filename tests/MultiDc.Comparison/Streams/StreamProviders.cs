using Microsoft.Extensions.Hosting;
using MultiDc.Client.Hosting;
using MultiDc.Comparison.Servers.Grain;
using NATS.Client.Core;
using NATS.Client.JetStream.Models;
using Orleans.Configuration;
using Orleans.Streaming.NATS.Hosting;
using Orleans.Streams;

namespace MultiDc.Comparison.Streams;

/// <summary>The only part of the application that differs between the systems. A provider has its system's name.</summary>
internal static class StreamProviders
{
    public const string MultiDc = "multidc";

    private const int TunedBatchSize = 1000;
    private static readonly TimeSpan TunedPolling = TimeSpan.FromMilliseconds(10);

    // Orleans' default for calls, which MultiDc's producers have too. The NATS client's defaults are too short for a busy machine.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static IReadOnlyList<string> Names { get; } = [MultiDc, "adonet", "adonet-tuned", "nats", "nats-tuned", "nats-fsync"];

    public static void Add(HostApplicationBuilder host, string name, string connection)
    {
        switch (name)
        {
            case MultiDc:
                host.Configuration["ConnectionStrings:multidc"] = connection;
                host.AddMultiDcClient("multidc");
                AddMultiDc(host);
                break;
            case "adonet" or "adonet-tuned":
                host.UseOrleans(silo => AddAdoNet(silo, name, connection, isTuned: name != "adonet"));
                break;
            default:
                host.UseOrleans(silo => AddNats(silo, name, connection, isTuned: name != "nats"));
                break;
        }
    }

    /// <summary>Uses the MultiDc client among the host's services.</summary>
    public static void AddMultiDc(HostApplicationBuilder host)
    {
        host.Configuration["MultiDc:Application"] = GrainSilo.Cluster;
        host.UseOrleans(static silo => silo.AddMultiDcStreams(MultiDc).AddMultiDcGrainStorageAsDefault());
    }

    private static void AddAdoNet(ISiloBuilder silo, string name, string connection, bool isTuned) =>
        silo.AddAdoNetStreams(name, (SiloAdoNetStreamConfigurator streams) =>
        {
            streams.ConfigureAdoNet(builder => builder.Configure(options =>
            {
                options.Invariant = "Npgsql";
                options.ConnectionString = connection;
            }));
            ConfigureAgents(streams, isTuned);
        });

    private static void AddNats(ISiloBuilder silo, string name, string url, bool isTuned) =>
        silo.AddNatsStreams(name, (SiloNatsStreamConfigurator streams) =>
        {
            streams.ConfigureNats(builder => builder.Configure(options =>
            {
                options.StreamName = name;
                options.NatsClientOptions = NatsOpts.Default with { Url = url, ConnectTimeout = Timeout, RequestTimeout = Timeout };
                options.NumReplicas = 3;
                options.StorageType = StreamConfigStorage.File;
                if (isTuned)
                {
                    // This is also the limit of unacknowledged messages in a partition.
                    options.BatchSize = TunedBatchSize;
                }
            }));
            ConfigureAgents(streams, isTuned);
        });

    private static void ConfigureAgents(SiloPersistentStreamConfigurator streams, bool isTuned)
    {
        // The cheapest choice: it needs no PubSubStore.
        streams.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly);
        streams.ConfigureLifecycle(static builder =>
            builder.Configure(static options => options.StartupState = StreamLifecycleOptions.RunState.AgentsStopped));
        if (isTuned)
        {
            streams.ConfigurePullingAgent(static builder =>
                builder.Configure(static options => options.GetQueueMsgsTimerPeriod = TunedPolling));
        }
    }
}
