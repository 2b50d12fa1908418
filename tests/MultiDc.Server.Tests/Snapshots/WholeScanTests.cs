using MultiDc.Client;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Snapshots;

namespace MultiDc.Server.Tests.Snapshots;

/// <summary>Scans and counts while replicas are lost and the keyspace is split.</summary>
[Trait("Tier", "cluster")]
[Trait("Group", "faults")]
public sealed class WholeScanTests
{
    private static readonly string[] Datacenters = ["dc1", "dc2", "dc3"];

    [Fact]
    public async Task A_thousand_scans_and_counts_are_whole_under_kills_and_a_split()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ShardCount = 4, Transactions = true });
        await cluster.WaitUntilAllRunAsync();
        await using var bank = await SnapshotBank.OpenAsync(cluster.ClientIn("dc1").Keyspace("default"), "account/");
        bank.StartWriters();

        var faults = DisturbAsync(cluster);
        for (var scans = 0; scans < 1000 || !faults.IsCompleted; scans += 30)
        {
            await Task.WhenAll(Datacenters.Select(name => bank.CheckScansAsync(cluster.ClientIn(name), count: 10)));
        }

        await faults;
    }

    private static async Task DisturbAsync(MultiDcTestCluster cluster)
    {
        await KillLeaderAsync(cluster);
        await cluster.WaitAsync(
            "the split begins", () => cluster.Client.SplitKeyspaceAsync("default", new() { ShardCount = 8 }),
            static report => report.Failure is null, static report => $"{report.Failure}");
        await cluster.Client.WaitForSplitAsync("default");
        Assert.Equal(8, (await cluster.Client.ListKeyspacesAsync())!.Single(static one => one.Name == "default").ShardCount);
        await KillLeaderAsync(cluster);
    }

    private static async Task KillLeaderAsync(MultiDcTestCluster cluster)
    {
        var lost = await cluster.FindLeaderAsync("default", "account/0");
        await cluster.KillAsync(lost);
        await cluster.SettledAsync(() => cluster.Client.PutAsync("default", "other", "1"));
        await cluster.RestartAsync(lost);
        await cluster.WaitUntilAllRunAsync();
    }
}
