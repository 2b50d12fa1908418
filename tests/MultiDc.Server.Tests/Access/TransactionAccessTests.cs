using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Testing.Cluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Access;

/// <summary>The decider checks the rights for the keys of all shards, because the others see only a silo.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class TransactionAccessTests(AccessCluster shared)
{
    private const string Keyspace = "ledger";
    private const string User = "teller";

    [Fact]
    public async Task A_user_of_some_prefixes_writes_them_together_and_nothing_else()
    {
        var cluster = shared.Cluster;
        await cluster.CreateKeyspaceAsync(KeyspaceDescriptor.OfRanges(Keyspace, ["eu/m"u8.ToArray()]) with { HasTransactions = true });
        await AccessCluster.GrantAsync(cluster, new(User, Keyspace, "eu/", AccessRight.Write), new(User, Keyspace, "", AccessRight.Read));

        var client = shared.ClientOf(cluster, User);
        Assert.IsType<AppliedBatch>(await client.BatchAsync(Keyspace, [When.Absent("us/a")], [Do.Add("eu/a", 1), Do.Add("eu/z", 1)]));
        var refused = Assert.IsType<Rejected>(await client.BatchAsync(Keyspace, null, [Do.Add("eu/a", 1), Do.Add("us/a", 1)]));
        Assert.Equal(RejectionReason.AccessDenied, refused.Reason);
        var read = await client.GetManyAsync(Keyspace, ["eu/a", "eu/z", "us/a"]);
        Assert.Equal(["1", "1", null], read.Entries.Select(static entry => entry?.ValueText()));

        // A pause stops the writes of all prefixes.
        var shard = (await client.ListKeyspacesAsync())!.Single(static keyspace => keyspace.Name == Keyspace).ShardAt(0);
        var look =
            new ScanRequest(default, null, 1, Patience) { Cut = CutStep.Look, Ticket = shared.Office.Issue(TicketHolder.User, User) };
        await cluster.WhileLedAsync(shard, async leader =>
        {
            Assert.NotNull((await cluster.Replica(leader).ScanAsync(look)).UnchangedSince);
            var pause = await cluster.Replica(leader).ScanAsync(look with { Prefix = "eu/"u8.ToArray(), Cut = CutStep.Pause });
            Assert.Equal(RejectionReason.AccessDenied, pause.Rejection?.Reason);
        });
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.DropKeyspaceAsync(Keyspace)));
    }
}
