using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class KeyspaceTests(SharedCluster shared)
{
    private readonly MultiDcTestCluster cluster = shared.Cluster;

    [Fact]
    public async Task A_keyspace_of_ranges_is_scanned_shard_by_shard_in_key_order_and_keeps_keys_where_they_belong()
    {
        var created = KeyspaceDescriptor.OfRanges("ranges", [Bytes("g"), Bytes("p")]);
        await cluster.CreateKeyspaceAsync(created);
        var keys = "a f fz g gg o p z".Split(' ');
        foreach (var key in keys.Reverse())
        {
            Assert.IsType<Applied>(await cluster.Client.PutAsync("ranges", key, $"v{key}", MultiDcTestCluster.Patience));
        }

        foreach (var client in cluster.Clients.Values)
        {
            Assert.Equal(keys, await client.ScanAsync("ranges", "").Select(static entry => entry.KeyText()).ToArrayAsync());
            Assert.Equal(["g", "gg"], await client.ScanAsync("ranges", "g").Select(static entry => entry.KeyText()).ToArrayAsync());
            Assert.Equal("vo", Assert.IsType<ReadServed>(await client.GetAsync("ranges", "o", MultiDcTestCluster.Patience)).Entry!.ValueText());
            var known = await cluster.WaitAsync(
                "a datacenter answers", () => client.ListKeyspacesAsync(), static all => all is not null, static _ => "none does");
            Assert.Contains(known!, k => k.DescribeOther(created with { Datacenters = k.Datacenters }) is null && k.Name == "ranges");
        }

        // As a client that takes it for a keyspace of hashes would: neither read nor written in another shard.
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            var replica = cluster.Replica(new(new("ranges", 0), new(datacenter)));
            var read = await cluster.WaitAsync(
                "the replica is there",
                () => replica.ReadAsync(new(Bytes("o"), MultiDcTestCluster.Patience)),
                static read => read is not ReadRejected { Reason: RejectionReason.NotReady },
                static read => read.ToString());
            Assert.Equal(RejectionReason.WrongShard, Assert.IsType<ReadRejected>(read).Reason);
            Assert.Equal(RejectionReason.WrongShard, Assert.IsType<ReadRejected>(await replica.ReadStaleAsync(new(Bytes("o"), null, MultiDcTestCluster.Patience))).Reason);
        }
    }

    [Fact]
    public async Task A_scan_is_taken_up_by_its_token_in_another_datacenter()
    {
        await cluster.CreateKeyspaceAsync(KeyspaceDescriptor.OfRanges("paged", [Bytes("k3"), Bytes("k6")]));
        await cluster.CreateKeyspaceAsync(new("paged-hashes", 3, default));
        foreach (var keyspace in new[] { "paged", "paged-hashes" })
        {
            for (var i = 0; i < 9; i++)
            {
                Assert.IsType<Applied>(await cluster.Client.PutAsync(keyspace, $"k{i}", "v", MultiDcTestCluster.Patience));
            }

            var found = new List<string>();
            ScanToken? token = null;
            foreach (var client in cluster.Clients.Values)
            {
                var page = await client.ScanPageAsync(keyspace, Bytes("k"), 3, token is null ? null : ScanToken.Parse(token.ToString()), MultiDcTestCluster.Patience);
                Assert.Null(page.Rejection);
                found.AddRange(page.Entries.Select(static entry => entry.KeyText()));
                token = page.Next;
            }

            Assert.Equal(Enumerable.Range(0, 9).Select(static i => $"k{i}"), found);
            Assert.Null(token);
        }
    }

    [Fact]
    public async Task Leaders_follow_the_keyspaces_order_whenever_it_is_altered()
    {
        await cluster.CreateKeyspaceAsync(new("led", 4, default) { PreferredLeaders = [new("dc2")] });
        await LedFromAsync("dc2");
        foreach (var at in new[] { "dc3", "dc1" })
        {
            await AlterAsync("led", new() { PreferredLeaders = [new(at), new("dc2")] });
            await LedFromAsync(at);
        }

        Task LedFromAsync(string datacenter) => cluster.WaitForReplicasAsync(
            $"all shards are led from {datacenter}", all => all.Count(s => s.Replica.StartsWith("led/", StringComparison.Ordinal) && s.Role == "Leader" && s.Replica.EndsWith($"@{datacenter}", StringComparison.Ordinal)) == 4);
    }

    [Fact]
    public async Task A_limit_holds_for_a_client_that_does_not_know_of_it()
    {
        await cluster.CreateKeyspaceAsync(new("limited", 1, default));
        var other = cluster.Clients[new("dc2")];
        Assert.IsType<Applied>(await other.PutAsync("limited", "k", "12345", MultiDcTestCluster.Patience));
        await AlterAsync("limited", new() { MaxValueBytes = 4 });
        var own = await cluster.WaitAsync(
            "whoever altered it knows the limit",
            () => cluster.Client.PutAsync("limited", "k", "12345"),
            static result => result is Rejected,
            static result => result.ToString());
        Assert.Contains("allows at most 4", ((Rejected)own).Detail);
        var refused = await cluster.WaitAsync(
            "the leader knows the limit", () => other.PutAsync("limited", "k", "12345", MultiDcTestCluster.Patience), static result => result is Rejected, static result => result.ToString());
        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(refused).Reason);
        Assert.IsType<Applied>(await other.PutAsync("limited", "k", "1234", MultiDcTestCluster.Patience));
        Assert.Equal("1234", Assert.IsType<ReadServed>(await other.GetAsync("limited", "k")).Entry!.ValueText());
    }

    [Fact]
    public async Task A_full_shard_takes_deletions_only_until_there_is_room_or_more_is_allowed()
    {
        await cluster.CreateKeyspaceAsync(new("bounded", 1, default) { MaxShardBytes = 100 });
        var full = await cluster.WaitAsync(
            "the shard is full", () => cluster.Client.PutAsync("bounded", "k1", new string('v', 100), MultiDcTestCluster.Patience), static result => result is Rejected, static result => result.ToString());
        Assert.Equal(RejectionReason.QuotaExceeded, Assert.IsType<Rejected>(full).Reason);
        Assert.Contains("has 102 bytes of keys and values, and the limit is 100", ((Rejected)full).Detail);
        await RequireFullAsync(cluster.Clients[new("dc3")], "k2");

        Assert.IsType<Applied>(await cluster.Client.DeleteAsync("bounded", "k1", MultiDcTestCluster.Patience));

        // If the answer is late, the retry finds the shard filled by the first attempt, and so the outcome is unknown.
        var filling = await cluster.Client.PutAsync("bounded", "k2", new string('v', 98), MultiDcTestCluster.Patience);
        Assert.True(filling is Applied or Unknown, $"{filling}");
        Assert.Equal(98, Assert.IsType<ReadServed>(await cluster.Client.GetAsync("bounded", "k2")).Entry!.Value.Length);
        await RequireFullAsync(cluster.Client, "k3");

        await AlterAsync("bounded", new() { MaxShardBytes = 0 });
        await cluster.WaitAsync(
            "more is allowed", () => cluster.Client.PutAsync("bounded", "k3", "v", MultiDcTestCluster.Patience), static result => result is Applied, static result => result.ToString());

        async Task RequireFullAsync(IMultiDcClient client, string key)
        {
            var refused = await cluster.WaitAsync(
                "the shard is full",
                () => client.PutAsync("bounded", key, "v", MultiDcTestCluster.Patience),
                static result => result is not Unknown,
                static result => result.ToString());
            Assert.Equal(RejectionReason.QuotaExceeded, Assert.IsType<Rejected>(refused).Reason);
        }
    }

    [Fact]
    public async Task Many_keys_are_counted_without_being_sent_and_are_deleted_in_batches()
    {
        var (client, patience, many) = (cluster.Client, MultiDcTestCluster.Patience, KeyInterval.OfPrefix("k"));
        await cluster.CreateKeyspaceAsync(KeyspaceDescriptor.OfRanges("many", [Bytes("k3500")]));
        string[] keys = [.. Enumerable.Range(0, 6000).Select(static i => $"k{i:0000}")];
        await Task.WhenAll(keys.Chunk(100).Select(async some => Assert.IsType<AppliedBatch>(
            await client.WriteAsync("many", BatchOperation.Of(null, some.Select(static key => Do.Put(key, "v"))), patience))));
        var before = Assert.IsType<Applied>(await client.PutAsync("many", "z", "v", patience)).Revision;

        var count = new ScanRequest(default, null, 10, patience) { KeysOnly = true, CountsOnly = true };
        var replies = await cluster.WaitAsync(
            "the leader answers",
            () => Task.WhenAll(cluster.Options.Datacenters.Select(at => cluster.Replica(new(new("many", 0), new(at))).ScanAsync(count))),
            static all => all.Any(static reply => reply.Rejection is null),
            static all => $"{all[0]}");
        Assert.Equal(3500, replies.Max(static reply => reply.KeysLeftOut));
        Assert.Equal(6001, await client.CountAsync("many", KeyInterval.All, patience));
        Assert.Equal(5800, await client.CountAsync("many", KeyInterval.Between("k0100", "k5900"), patience));
        Assert.Equal(keys, await client.ScanRangeAsync("many", many, false, patience).Select(static one => one.KeyText()).ToArrayAsync());

        Assert.Equal(new DeletedKeys(6000), await client.DeleteRangeAsync("many", many, patience));
        var after = Assert.IsType<Applied>(await client.PutAsync("many", "z", "v", patience)).Revision;
        Assert.InRange(after.Value - before.Value, 20UL, 1000UL);
        Assert.Equal(1, await client.CountAsync("many", KeyInterval.All, patience));
    }

    [Fact]
    public async Task A_read_that_names_no_level_has_the_keyspaces()
    {
        await cluster.CreateKeyspaceAsync(new("stale", 1, default) { ReadDefault = new(ReadLevelKind.Local) });
        Assert.IsType<Applied>(await cluster.Client.PutAsync("stale", "k", "v", MultiDcTestCluster.Patience));
        Assert.Equal(ReadLevelKind.Local, Assert.IsType<ReadServed>(await cluster.Client.GetAsync("stale", "k")).Level);
        Assert.Equal(ReadLevelKind.Linearizable, Assert.IsType<ReadServed>(await cluster.Client.GetAsync("stale", "k", ReadLevel.Linearizable)).Level);
    }

    [Fact]
    public async Task What_cannot_be_is_refused_with_the_reason()
    {
        DatacenterId[] two = [new("dc1"), new("dc2")];
        const RejectionReason Invalid = RejectionReason.InvalidArgument;
        var client = cluster.Client;
        await RefusedAsync(Invalid, "no majority would remain", () => client.CreateKeyspaceAsync(
            new KeyspaceDescriptor("goal", 1, [.. two]) { Survives = SurvivalGoal.Datacenter }));
        await cluster.CreateKeyspaceAsync(new("goal", 1, [.. two]));
        await RefusedAsync(Invalid, "no majority would remain", () => client.AlterKeyspaceAsync(
            "goal", new() { Survives = SurvivalGoal.Datacenter }));
        await RefusedAsync(Invalid, "where it has no replica", () => client.AlterKeyspaceAsync(
            "goal", new() { PreferredLeaders = [new("dc3")] }));
        await RefusedAsync(Invalid, "not by range", () => client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRanges("goal", [], [.. two])));
        await RefusedAsync(RejectionReason.UnknownKeyspace, "nowhere", () => client.AlterKeyspaceAsync(
            "nowhere", new() { MaxValueBytes = 1 }));
        await RefusedAsync(RejectionReason.UnknownDatacenter, "mars", () => client.CreateKeyspaceAsync(
            new KeyspaceDescriptor("far", 1, [new("mars")])));

        async Task RefusedAsync(RejectionReason reason, string detail, Func<Task<WriteResult>> change)
        {
            var rejected = Assert.IsType<Rejected>(await cluster.SettledAsync(change));
            Assert.Equal(reason, rejected.Reason);
            Assert.Contains(detail, rejected.Detail);
        }
    }

    private async Task AlterAsync(string keyspace, KeyspaceChange change) =>
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.AlterKeyspaceAsync(keyspace, change)));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
