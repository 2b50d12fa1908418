using MultiDc.Client;
using MultiDc.Testing.Postgres;
using MultiDc.Testing.Snapshots;

namespace MultiDc.Storage.Postgres.Tests;

[Trait("Group", "operations")]
public sealed class PrefixSnapshotTests
{
    [Fact]
    public async Task Under_eight_writers_30_of_30_snapshots_of_1000_keys_are_exact()
    {
        await using var server = await PostgresServer.StartAsync();
        var databases = new Dictionary<string, string>();
        foreach (var datacenter in (string[])["dc1", "dc2", "dc3"])
        {
            databases.Add(datacenter, server.ConnectionString(await server.CreateDatabaseAsync()));
        }

        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 4,
            Transactions = true,
            Stores = TestStores.PerDatacenter,
            OpenStore = async datacenter => await PostgresTestStore.OpenAsync(databases[datacenter]),
        });
        await cluster.WaitUntilAllRunAsync();
        await using var bank = await SnapshotBank.OpenAsync(cluster.Client.Keyspace("default"), "account/");
        bank.StartWriters();
        await bank.CheckSnapshotsAsync(cluster.ClientIn("dc2"), new() { MayPauseWrites = true }, count: 30);
    }
}
