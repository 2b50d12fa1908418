using MultiDc.Client;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Snapshots;

namespace MultiDc.Server.Tests.Snapshots;

[Trait("Tier", "cluster")]
[Trait("Group", "operations")]
public sealed class SnapshotOutageTests
{
    [Fact]
    public async Task Snapshots_are_exact_while_the_datacenter_of_a_leader_is_down()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ShardCount = 4, Transactions = true });
        await cluster.WaitUntilAllRunAsync();
        var lost = await cluster.FindLeaderAsync("default", "account/0");
        var survivor = cluster.ClientIn(lost == "dc1" ? "dc2" : "dc1");
        await using var bank = await SnapshotBank.OpenAsync(survivor.Keyspace("default"), "account/");
        bank.StartWriters();

        await cluster.KillAsync(lost);

        // This client must also find other replicas for its scans and watches.
        await bank.CheckSnapshotsAsync(cluster.ClientIn(lost), new() { MayPauseWrites = true }, count: 30);
    }
}
