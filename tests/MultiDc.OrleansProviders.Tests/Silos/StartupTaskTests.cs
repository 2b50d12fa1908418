using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.Configuration;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Silos;

[Trait("Tier", "cluster")]
public sealed class StartupTaskTests : ProviderTests
{
    private readonly ConcurrentQueue<int> done = new();

    [Fact]
    public async Task Tasks_wait_and_then_run_in_their_order_with_state_and_reminders()
    {
        Faults.IsUnavailable = true;
        var starting = ConnectAsync(silo => silo
            .AddStartupTask(AddToCartAsync, ServiceLifecycleStage.Last)
            .WaitForMultiDc()
            .AddStartupTask(async (services, _) =>
            {
                await services.GetRequiredService<IGrainFactory>().GetGrain<IProbeGrain>("ada").RemindAsync(TimeSpan.FromHours(1));
                done.Enqueue(0);
            }));
        await UntilAsync(() => Log.Has(6341) || starting.IsCompleted, Log.Warnings);
        Assert.Empty(done);

        Faults.IsUnavailable = false;
        await using var app = await starting;
        Assert.Equal([0, 1], done);
    }

    [Fact]
    public async Task A_keyspace_that_does_not_exist_is_not_waited_for()
    {
        await using var app = await ConnectAsync(silo => silo
            .AddMultiDcGrainStorage("later", static options => options.Keyspace = "later").WaitForMultiDc().AddStartupTask(AddToCartAsync));
        Assert.Equal([1], done);
        Assert.Contains("later", Assert.Single(Log.Of(6342)));
    }

    [Fact]
    public async Task A_silo_does_not_wait_for_itself()
    {
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => ConnectAsync(static silo => silo
            .WaitForMultiDc().UseMultiDc().Services.AddSingleton<IReplicaStore>(static _ => new MemoryReplicaStore(NewDisk()))));
        Assert.Contains("after UseMultiDc", refusal.Message);
    }

    [Fact, Trait("Tier", "long")]
    public async Task After_a_total_outage_the_first_silo_of_a_test_cluster_waits_for_a_second()
    {
        await using var cluster = await StartClusterAsync(AddToCartAsync);
        Assert.Equal([1, 2, 3], done.Order());
        await Task.WhenAll(cluster.Silos.Select(static silo => silo.CrashAsync()));

        Log.Collector.Clear();
        var first = cluster.RestartAsync("dc1");
        await UntilAsync(() => Log.Has(6341) || first.IsCompleted, Log.Warnings);
        await Task.WhenAll(first, cluster.RestartAsync("dc2"));
        Assert.Equal([1, 2, 3, 4, 5], done.Order());

        await Task.WhenAll(cluster.Silos.Take(2).Select(static silo => silo.CrashAsync()));
        var alone = cluster.RestartAsync("dc3");
        await cluster.DisposeAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => alone);
    }

    [Fact, Trait("Tier", "long")]
    public Task A_task_that_fails_ends_the_start_of_a_test_cluster() =>
        Assert.ThrowsAsync<InvalidDataException>(() => StartClusterAsync(static (_, _) => throw new InvalidDataException()));

    [Fact, Trait("Tier", "long")]
    public async Task Clusters_that_meet_at_their_gateways_wait_for_each_other_also_after_a_total_outage()
    {
        var datacenters = Enumerable.Range(1, 3).Select(static i => (Name: $"dc{i}", Port: AppHost.FreePort(), Disk: NewDisk())).ToArray();
        Task<AppHost> StartAsync(int own) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            silo.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(datacenters[own].Disk))
                .PostConfigure<EndpointOptions>(endpoints => endpoints.GatewayPort = datacenters[own].Port);
            silo.UseLocalhostClustering().UseMultiDc(options =>
            {
                (options.Datacenter, options.SiloKey) = (datacenters[own].Name, "for this test only: it is no secret");
                Array.ForEach(
                    datacenters, one => options.Datacenters.Add(new() { Name = one.Name, Gateways = { $"127.0.0.1:{one.Port}" } }));
            });
            AddApplication(silo, $"shop{own}").WaitForMultiDc().AddStartupTask(AddToCartAsync);
        }));

        for (var round = 1; round <= 2; round++)
        {
            Log.Collector.Clear();
            var first = StartAsync(0);
            await UntilAsync(() => Log.Has(6341) || first.IsCompleted, Log.Warnings);
            var all = await Task.WhenAll(first, StartAsync(1), StartAsync(2));
            await Task.WhenAll(all.Select(static app => app.DisposeAsync().AsTask()));
        }

        Assert.Equal([1, 1, 1, 2, 2, 2], done);
    }

    private async Task AddToCartAsync(IServiceProvider services, CancellationToken cancellationToken) => done.Enqueue(
        await services.GetRequiredService<IGrainFactory>().GetGrain<ICartGrain>("ada").AddAsync("tea").WaitAsync(cancellationToken));

    private ISiloBuilder AddApplication(ISiloBuilder silo, string name) => silo
        .AddMultiDcGrainStorageAsDefault(options => options.Application = name)
        .ConfigureServices(services => services.AddSingleton(Log.For<OrleansProviders.Hosting.StartupWait>()));

    private Task<MultiDcTestCluster> StartClusterAsync(Func<IServiceProvider, CancellationToken, Task> task) =>
        MultiDcTestCluster.StartAsync(
            new() { ShardCount = 2, ConfigureSilo = silo => AddApplication(silo, "shop").WaitForMultiDc().AddStartupTask(task) });

    private Task<AppHost> ConnectAsync(Action<ISiloBuilder> configure) => AppHost.StartAsync(builder =>
    {
        Store.AddTo(builder.Services);
        builder.UseOrleans(silo => configure(AddApplication(silo.UseLocalhostClustering(), "shop").UseMultiDcReminderService()));
    });
}
