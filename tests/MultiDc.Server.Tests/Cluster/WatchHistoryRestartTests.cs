using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>The silos stop gracefully. After a crash, they would apply their logs again, and have the changes without a fetch.</summary>
[Trait("Tier", "cluster")]
public sealed class WatchHistoryRestartTests
{
    [Fact]
    public async Task A_token_from_before_3000_changes_returns_all_of_them_after_a_rolling_restart()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 4, Transactions = true });
        await cluster.WaitUntilAllRunAsync();
        await RollingRestart.RequireAllChangesAsync(cluster, datacenter => RollingRestart.StopAsync(cluster, datacenter));

        // Neither a client nor a silo that only claims to run a member gets any history.
        var peer = cluster.Grains.GetGrain<IReplicaPeerGrain>("default/0@dc1");
        var frame = new ReplicaSender(new(new("default", 0), new("dc2")), Guid.NewGuid(), new(1)).Frame(default, []);
        var request = new OlderChangesRequest(frame, new(2), 1_000);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => peer.GetOlderChangesAsync(request, default));
        Assert.Null(await peer.GetOlderChangesAsync(request, cluster.Silos[0].Services.GetRequiredService<SiloAuthenticator>().Own));
    }

    [Fact]
    [Trait("Group", "operations")]
    public async Task A_token_outlives_a_rolling_restart_of_replicas_that_have_moved()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { SilosPerDatacenter = 2, ShardCount = 4 });
        Assert.Contains(await cluster.WaitUntilAllRunAsync(), static replica => replica.Silo.EndsWith("/silo-1", StringComparison.Ordinal));
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            await cluster.WaitAsync(
                "the drain begins",
                () => cluster.Grains.GetGrain<IOperatorGrain>(datacenter).DrainSiloAsync(new(datacenter), "silo-1", true),
                static reply => reply.Failure is null, static reply => $"{reply}");
            await cluster.WaitForReplicasAsync(
                "the silo is drained",
                all => all.All(one => one is { State: "running", Leader: not null } && one.Silo != $"{datacenter}/silo-1"));
        }

        await RollingRestart.RequireAllChangesAsync(cluster, datacenter => cluster.Silo($"{datacenter}/silo-2").StopAsync());
    }
}
