using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansStreams.Tests.Clusters;
using MultiDc.Server.Hosting;
using MultiDc.Storage;

namespace MultiDc.OrleansStreams.Tests.Hosting;

/// <summary>One silo that hosts MultiDc itself, and has streams but no global grains. It uses only the world's journal and log.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class DevelopmentSiloTests(World world)
{
    private readonly MemoryDisk disk = new(new(new MultiDcOptions().ClusterId, Guid.NewGuid()));

    [Fact]
    public async Task Undelivered_events_and_their_subscription_outlive_the_silo()
    {
        var key = World.NewKey();
        await RunSiloAsync(async client =>
        {
            var streams = client.GetStreamProvider("events");
            await client.GetGrain<IClusterListener>(key).SubscribeAsync(streams.GetStream<string>("out", key));
            await streams.GetStream<string>("in", key).OnNextBatchAsync(["before", "poison", "after"]);
            await world.ExpectAtLeastOnceAsync(key, "before in dc1");
        });

        await Listener.CureAsync(world.Journal, key);

        await RunSiloAsync(_ => world.ExpectAtLeastOnceAsync(key, "before in dc1", "poison in dc1", "after in dc1"));
    }

    [Fact]
    public async Task The_silo_gives_up_its_lease_before_its_replicas_stop()
    {
        LeaseObserver? observer = null;

        await RunSiloAsync(static _ => Task.CompletedTask, services => services
            .Configure<MultiDcGlobalGrainOptions>(static options => options.LeaseTime = TimeSpan.FromHours(1))
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => observer = new(provider, world)));

        Assert.True(observer!.HasLeaseEnded);
    }

    // With enforced permissions, the gateway disconnects a client that responds to anything else.
    [Fact]
    public Task A_relayed_call_reaches_an_observer_from_a_grain() => RunSiloAsync(static async client =>
    {
        var observer = new RelayedObserver();

        var caller = await client.CreateObjectReference<IRelayedObserver>(observer).FindCallerAsync();

        Assert.Equal("multidc.relay", $"{caller?.Type}");
        GC.KeepAlive(observer);
    });

    private async Task RunSiloAsync(Func<IClusterClient, Task> use, Action<IServiceCollection>? configure = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(world.Log);
        builder.Services.AddSingleton(world.Journal).AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disk));
        builder.UseOrleans(static silo => silo.UseLocalhostClustering(World.FreePort(), World.FreePort()).UseMultiDc()
            .AddOutgoingGrainCallFilter<RelayedObserver.Relay>()
            .AddMultiDcGrainStorageAsDefault().AddMultiDcStreams("events"));
        configure?.Invoke(builder.Services);
        using var host = builder.Build();
        await host.StartAsync();
        try
        {
            // On a busy machine, MultiDc can need longer to start than a call waits.
            await world.UntilAsync(() => host.Services.GetRequiredService<LocalSilo>().Lease is not null);
            await use(host.Services.GetRequiredService<IClusterClient>());
        }
        finally
        {
            await host.StopAsync();
        }
    }

    // Holds up the shutdown in the stage before that of the replicas.
    private sealed class LeaseObserver(IServiceProvider services, World world) : ILifecycleParticipant<ISiloLifecycle>
    {
        public bool HasLeaseEnded { get; private set; }

        public void Participate(ISiloLifecycle lifecycle) =>
            lifecycle.Subscribe(nameof(LeaseObserver), ServiceLifecycleStage.BecomeActive, static _ => Task.CompletedTask, async stop =>
            {
                await world.UntilAsync(() => services.GetRequiredService<LocalSilo>().Lease is null).WaitAsync(stop);
                HasLeaseEnded = true;
            });
    }
}
