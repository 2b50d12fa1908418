using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Snapshots;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Snapshots;

/// <summary>Snapshots of a prefix on the shared cluster.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "cluster")]
public sealed class SnapshotClusterTests(SharedCluster shared, ITestOutputHelper output)
{
    [Fact]
    public async Task Under_eight_writers_30_of_30_snapshots_of_1000_keys_are_exact()
    {
        var cluster = shared.Cluster;
        await cluster.CreateKeyspaceAsync(new KeyspaceDescriptor("transfers", 8, []) { HasTransactions = true });
        try
        {
            await using var bank = await SnapshotBank.OpenAsync(cluster.Client.Keyspace("transfers"), "account/");
            bank.StartWriters();
            var median = await bank.CheckSnapshotsAsync(cluster.ClientIn("dc2"), new() { MayPauseWrites = true }, count: 30);
            output.WriteLine($"the median snapshot took {median.TotalMilliseconds:0} ms");
        }
        finally
        {
            Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.DropKeyspaceAsync("transfers")));
        }
    }
}
