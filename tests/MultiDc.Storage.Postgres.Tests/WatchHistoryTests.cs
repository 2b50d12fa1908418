using MultiDc.Testing.Cluster;
using MultiDc.Testing.Postgres;

namespace MultiDc.Storage.Postgres.Tests;

/// <summary>Watch history of replicas whose state is in PostgreSQL.</summary>
[Trait("Group", "operations")]
public sealed class WatchHistoryTests
{
    [Fact]
    public async Task A_token_from_before_3000_changes_returns_all_of_them_after_a_rolling_restart()
    {
        string[] datacenters = ["dc1", "dc2", "dc3"];
        var databases = new Dictionary<string, string>();
        foreach (var datacenter in datacenters)
        {
            databases.Add(datacenter, await PostgresTestStore.NewDatabaseAsync());
        }

        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = datacenters,
            ShardCount = 2,
            Stores = TestStores.PerDatacenter,
            OpenStore = async datacenter => await PostgresTestStore.OpenAsync(databases[datacenter]),
        });
        await cluster.WaitUntilAllRunAsync();
        await RollingRestart.RequireAllChangesAsync(cluster, datacenter => RollingRestart.StopAsync(cluster, datacenter));
    }
}
