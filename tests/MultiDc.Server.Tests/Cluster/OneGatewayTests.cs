using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A client that reaches the gateways of one datacenter and no others, as behind a firewall.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class OneGatewayTests(SharedCluster shared) : IAsyncLifetime
{
    private ServiceProvider services = null!;

    private MultiDcTestCluster Cluster => shared.Cluster;

    private IMultiDcClient Client => services.GetRequiredService<IMultiDcClient>();

    public Task InitializeAsync()
    {
        services = Connect("multidc");
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await services.DisposeAsync();

    [Fact]
    public async Task It_writes_reads_scans_and_watches_what_is_led_anywhere()
    {
        await Cluster.WaitUntilAllRunAsync();
        var keys = Enumerable.Range(0, 48).Select(static i => $"one-gateway/{i:00}").ToArray();
        foreach (var key in keys)
        {
            Assert.IsType<Applied>(await Client.PutAsync("default", key, "v"));
            Assert.Equal("v", Assert.IsType<ReadServed>(await Client.GetAsync("default", key)).Entry!.ValueText());
        }

        // All shards, and so leaders in all datacenters.
        Assert.Equal(Cluster.Options.ShardCount, keys.Select(ShardOf).Distinct().Count());
        Assert.Equal(keys, await Client.ScanAsync("default", "one-gateway/").Select(static entry => entry.KeyText()).ToArrayAsync());
        await Cluster.WaitAsync(
            "all replicas run, as it sees them",
            () => Client.GetStatusAsync(),
            all => all.Count > Cluster.Options.ShardCount && all.All(static replica => replica.State == "running"),
            static all => string.Join("\n", all.Select(MultiDcTestCluster.Describe)));
        Assert.Equal(["dc1", "dc2", "dc3"], services.GetRequiredService<IDatacenterLinks>().Datacenters.Select(static d => d.Value));

        static int ShardOf(string key) => new KeyspaceDescriptor("default", 16, []).ShardOf(System.Text.Encoding.UTF8.GetBytes(key)).Number;
    }

    [Fact]
    public async Task Its_own_follower_gets_commit_offers_and_serves_its_reads()
    {
        var shard = new ShardId("follower-commits", 0);
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(shard.Keyspace, 1, [new("dc1"), new("dc2"), new("dc3")])
        {
            PreferredLeaders = [new("dc2")],
            HasFollowerCommits = true,
        });

        await Leaders.GatheredCluster.UntilAsync(
            () => Client.PutAsync(shard.Keyspace, "key", "value"), result => result is Applied && Cluster.Raft.HasSeenOffer(shard));
        await Leaders.GatheredCluster.UntilAsync(
            () => Client.GetAsync(shard.Keyspace, "key"), static read => read is ReadServed { Datacenter.Value: "dc1", Entry: not null });
    }

    [Fact]
    public async Task Every_kind_of_read_sees_a_write_that_only_its_follower_knows_to_be_committed()
    {
        var shard = new ShardId("unaware-leader", 0);
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(shard.Keyspace, 1, [new("dc1"), new("dc2"), new("dc3")])
        {
            PreferredLeaders = [new("dc2")],
            HasFollowerCommits = true,
            HasTransactions = true,
        });
        var observers = new FreshObservers(Cluster, shard.Keyspace);
        await Leaders.GatheredCluster.UntilAsync(
            () => Client.PutAsync(shard.Keyspace, "warm", "up"), result => result is Applied && Cluster.Raft.HasSeenOffer(shard));

        // A busy follower may decline to confirm, so the test tries until one round has the intended order.
        var stale = await Leaders.GatheredCluster.UntilAsync(ObserveAsync, static stale => stale is not null);

        Assert.Empty(stale!);

        async Task<string[]?> ObserveAsync()
        {
            var key = $"{Guid.NewGuid()}";
            var lease = Assert.IsType<Applied>(await Client.GrantLeaseAsync(shard.Keyspace, key, TimeSpan.FromHours(1))).LeaseOf();
            var put = new PutOperation(System.Text.Encoding.UTF8.GetBytes(key), "old"u8.ToArray()) { Lease = lease };
            Assert.IsType<Applied>(await Client.WriteAsync(shard.Keyspace, put));
            Task<string[]>? observing = null;
            Cluster.Raft.LoseAcknowledgements(shard);
            try
            {
                if (await Client.RevokeLeaseAsync(shard.Keyspace, key, lease, TimeSpan.FromSeconds(2)) is Applied revoked)
                {
                    observing = observers.FindStaleAsync(key, lease, revoked.Revision);

                    // Correct reads wait for the leader to catch up. This is the time that wrong ones get to answer.
                    await Task.WhenAny(observing, Task.Delay(TimeSpan.FromMilliseconds(500)));
                }
            }
            finally
            {
                Cluster.Raft.DeliverAcknowledgements(shard);
            }

            return observing is null ? null : await observing;
        }
    }

    [Fact]
    public async Task A_keyspace_that_it_creates_is_in_all_datacenters()
    {
        Assert.IsType<Applied>(await Cluster.SettledAsync(() => Client.CreateKeyspaceAsync("by-one-gateway", 1)));
        var all = await Cluster.WaitAsync(
            "the keyspace is listed",
            () => Client.ListKeyspacesAsync(),
            static all => all?.Any(static keyspace => keyspace.Name == "by-one-gateway") == true,
            static all => $"{all?.Count} keyspaces");
        var created = all!.Single(static keyspace => keyspace.Name == "by-one-gateway");
        Assert.Equal(["dc1", "dc2", "dc3"], created.Datacenters.Select(static d => d.Value));
    }

    [Fact]
    public async Task Of_another_system_it_is_refused_with_both_names()
    {
        await using var staging = Connect("staging");
        var refused = Assert.IsType<Rejected>(await staging.GetRequiredService<IMultiDcClient>().PutAsync("default", "k", "v"));
        Assert.Contains("it belongs to system 'multidc', and MultiDc:ClusterId is 'staging' here", refused.Detail, StringComparison.Ordinal);
        Assert.False(services.GetRequiredService<IDatacenterLinks>().TryGetLink(new("dc9"), out _));
    }

    [Fact]
    public async Task What_cannot_be_passed_on_is_refused_and_not_unknown()
    {
        var relay = Cluster.Grains.GetGrain<IReplicaRelayGrain>(new ReplicaAddress(new("default", 0), new("dc9")).ToString());
        var write = new WriteRequest(new(1), new(1), new DeleteOperation(new byte[1]), TimeSpan.FromSeconds(1));
        var refused = Assert.IsType<Rejected>(await relay.WriteAsync(write));
        Assert.Equal(RejectionReason.NotLeader, refused.Reason);
        Assert.EndsWith("cannot reach datacenter dc9", refused.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nothing_but_the_question_how_it_is_is_passed_on_to_a_shard_of_the_system()
    {
        var relay = Cluster.Grains.GetGrain<IReplicaRelayGrain>(new ReplicaAddress(ShardId.Ring, new("dc2")).ToString());
        Assert.Equal("running", (await relay.GetStatusAsync()).State);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => relay.ReadAsync(new("ring"u8.ToArray(), TimeSpan.FromSeconds(1))));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => relay.OpenSessionAsync(new(TimeSpan.FromSeconds(1))));
    }

    private ServiceProvider Connect(string clusterId)
    {
        var gateway = Cluster.Silos.First(static silo => silo.Datacenter.Value == "dc1").GatewayPort;
        return new ServiceCollection().AddLogging().AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            options.ClusterId = clusterId;
            options.DefaultTimeout = MultiDcTestCluster.Patience;
            options.Datacenter = "dc1";
            options.Datacenters.Add(new()
            {
                Name = "dc1",
                Gateways = { $"127.0.0.1:{gateway}" },
                OrleansClusterId = Cluster.OrleansId,
                OrleansServiceId = Cluster.OrleansId,
            });
        }).BuildServiceProvider();
    }
}
