using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Host.Silo;
using MultiDc.Testing.Postgres;
using Orleans;
using Orleans.Storage;

namespace MultiDc.Storage.Postgres.Tests;

/// <summary>The ready-made host over PostgreSQL, as <c>multidc run</c> builds it.</summary>
public sealed class SiloHostTests
{
    [Fact]
    public async Task A_silo_keeps_its_replicas_and_the_applications_grains_in_the_database()
    {
        var connectionString = await PostgresTestStore.NewDatabaseAsync();
        var (siloPort, gatewayPort) = FreePorts();
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["MultiDc:ClusterId"] = "test",
            ["MultiDc:Datacenter"] = "dc1",
            ["MultiDc:Datacenters:0:Name"] = "dc1",
            ["MultiDc:Keyspaces:0:Name"] = "default",
            ["MultiDc:Keyspaces:0:ShardCount"] = "1",
            ["Silo:Store"] = "Postgres",
            ["Silo:Postgres"] = connectionString,
            ["Silo:SiloPort"] = $"{siloPort}",
            ["Silo:GatewayPort"] = $"{gatewayPort}",
            ["Logging:LogLevel:Default"] = "None",
        }).Build();
        using var host = await SiloHost.BuildAsync(configuration, CancellationToken.None);
        await host.StartAsync();
        Assert.IsType<PostgresReplicaStore>(host.Services.GetRequiredService<IReplicaStore>());
        Assert.NotNull(host.Services.GetRequiredKeyedService<IGrainStorage>("Default"));
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        await MultiDc.Testing.Cluster.Poll.UntilAsync(
            "the replica leads", () => grains.GetGrain<Grains.IReplicaGrain>("default/0@dc1").GetStatusAsync(), static status => status is { State: "running", Role: "Leader" },
            static status => $"{status}", MultiDcTestCluster.Patience);
        await host.StopAsync();

        await using var store = await PostgresTestStore.OpenAsync(connectionString);
        Assert.NotNull(await store.GetRecordAsync("founded/default/0@dc1"));
        Assert.NotEmpty((await store.OpenAsync(new ReplicaName("default/0@dc1"), null))!.Recovered.Entries);
    }

    [Fact]
    public async Task A_silo_waits_for_a_server_that_is_down_and_not_for_a_database_that_it_cannot_use()
    {
        await using var server = await PostgresServer.StartAsync();
        var (fit, unfit) = (await server.CreateDatabaseAsync(), await server.CreateDatabaseAsync(withSchema: false));
        await server.KillAsync();
        await using var output = new FlushedLines();
        var building = BuildAsync(fit);
        await Task.WhenAny(building, output.Flushed.Task).Unwrap();
        await server.RestartAsync();
        using var host = await building.WaitAsync(TimeSpan.FromMinutes(2));
        await using var store = host.Services.GetRequiredService<IReplicaStore>();
        Assert.Matches(@"^waiting for PostgreSQL \(Silo:Postgres\): .+\nPostgreSQL \(Silo:Postgres\) answers\n$", output.ToString());

        await Assert.ThrowsAsync<StoreOpenException>(() => BuildAsync(unfit).WaitAsync(TimeSpan.FromMinutes(2)));

        Task<IHost> BuildAsync(string database) => SiloHost.BuildAsync(
            new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
            {
                ["MultiDc:Datacenter"] = "dc1",
                ["MultiDc:Datacenters:0:Name"] = "dc1",
                ["Silo:Store"] = "Postgres",
                ["Silo:Postgres"] = server.ConnectionString(database),
                ["Logging:LogLevel:Default"] = "None",
            }).Build(),
            new(output, TimeProvider.System), duringFlush: null, CancellationToken.None);
    }

    private static (int, int) FreePorts() => (Testing.TestPorts.Next(), Testing.TestPorts.Next());

    private sealed class FlushedLines : StringWriter
    {
        public TaskCompletionSource Flushed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            Flushed.TrySetResult();
            return Task.CompletedTask;
        }
    }
}
