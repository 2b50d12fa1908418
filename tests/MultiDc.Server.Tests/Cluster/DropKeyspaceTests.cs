using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Server.Tests.Serving;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A keyspace is dropped: refused everywhere, erased from every store, and nothing of it is in the one that takes its name.</summary>
[Trait("Tier", "cluster")]
[TestCaseOrderer(TestOrder.Name, TestOrder.AssemblyName)]
public sealed class DropKeyspaceTests(ClusterLender lender) : IClassFixture<ClusterLender>
{
    private static readonly MultiDcTestClusterOptions ThreeSilos = new() { SilosPerDatacenter = 1, ShardCount = 2 };
    private static readonly MultiDcTestClusterOptions SixSilos = new() { SilosPerDatacenter = 2, ShardCount = 1 };

    private readonly string ordersName = $"orders-{Guid.NewGuid():N}"[..15];

    // How the shards of the filled keyspace are named. After a cluster's first drop, that has an incarnation.
    private string ordersGroup = null!;

    [Fact]
    public async Task Once_dropped_it_is_refused_by_all_erased_and_its_name_is_free_for_another()
    {
        var cluster = await lender.BorrowAsync(ThreeSilos);
        var keyspace = Orders(4);
        await FillAsync(cluster, keyspace);
        var elsewhere = cluster.Clients[new("dc2")];
        await using var watch = elsewhere.WatchAsync(ordersName, WatchFilter.Prefix(default)).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var token = watch.Current.Token;
        var ended = EndOfAsync(watch);
        var session = new ReadSession();
        Assert.IsType<Applied>(await cluster.Client.InSession(session).PutAsync(ordersName, "k1", "mine", Patience));

        await DropAsync(cluster, keyspace);
        await RefusedInBundleAsync(cluster, keyspace);

        // A client that has not heard of it asks the replicas themselves.
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => elsewhere.PutAsync(ordersName, "k1", "v", Patience));
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<ReadRejected>(await cluster.Clients[new("dc3")].GetAsync(ordersName, "k1", Patience)).Reason);
        Assert.Equal(RejectionReason.UnknownKeyspace, (await ended.WaitAsync(Patience)).Reason);
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => cluster.Client.DropKeyspaceAsync(ordersName));
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => cluster.Client.AlterKeyspaceAsync(ordersName, new() { MaxValueBytes = 9 }));
        await ErasedAsync(cluster, ordersGroup, cluster.Silos);

        // Whatever stays of the old one, nothing of it is in the new one: no keys, no session, no token.
        await CreateAsync(cluster, keyspace);
        Assert.Empty(await ScanAsync(elsewhere));
        Assert.Null(Assert.IsType<ReadServed>(await cluster.Client.InSession(session).GetAsync(ordersName, "k1", Patience)).Entry);
        Assert.IsType<Applied>(await elsewhere.InSession(session).PutAsync(ordersName, "k1", "new", Patience));
        Assert.Equal("new", Assert.IsType<ReadServed>(await cluster.Client.InSession(session).GetAsync(ordersName, "k1", Patience)).Entry!.ValueText());
        var refused = await Assert.ThrowsAsync<MultiDcUnavailableException>(async () => await elsewhere.WatchAsync(ordersName, WatchFilter.Prefix(default), WatchStart.After(token)).FirstAsync());
        Assert.Contains("was dropped", refused.Message);
        Assert.Equal(["k1"], await ScanAsync(cluster.Client));
        lender.Return();
    }

    [Fact]
    public async Task A_silo_that_was_down_erases_its_own_when_it_is_back()
    {
        var cluster = await lender.BorrowAsync(ThreeSilos);
        var keyspace = Orders(2);
        await FillAsync(cluster, keyspace);
        await cluster.WaitForReplicasAsync("all replicas run", all => all.Count(s => s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s.State == "running") == 6);
        var away = cluster.Silo("dc3/silo-1");
        await away.CrashAsync();

        await DropAsync(cluster, keyspace);
        await ErasedAsync(cluster, ordersGroup, cluster.Silos.Where(silo => silo != away));

        // A keyspace is created only while all its datacenters are up.
        await away.StartAsync();
        await CreateAsync(cluster, keyspace);
        await ErasedAsync(cluster, ordersGroup, [away]);
        Assert.IsType<Applied>(await cluster.Clients[new("dc3")].PutAsync(ordersName, "k9", "v", Patience));
        Assert.Equal(["k9"], await ScanAsync(cluster.Clients[new("dc3")]));
        await cluster.WaitForReplicasAsync("the new keyspace runs everywhere", all => all.Count(s => s.Replica.StartsWith($"{ordersName}~", StringComparison.Ordinal) && s.State == "running") == 6);
        lender.Return();
    }

    [Fact]
    public async Task What_is_not_to_be_dropped_is_refused()
    {
        var cluster = await lender.BorrowAsync(ThreeSilos);
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => cluster.Client.DropKeyspaceAsync("nowhere"));
        await RefusedAsync(cluster, RejectionReason.InvalidArgument, () => cluster.Client.DropKeyspaceAsync(ShardId.Ring.Keyspace));
        var configured = await RefusedAsync(cluster, RejectionReason.InvalidArgument, () => cluster.Client.DropKeyspaceAsync("default"));
        Assert.Contains("MultiDc:Keyspaces", configured.Detail);
        var ring = await cluster.WaitForRingAsync("a datacenter answers", static _ => true);
        Assert.Contains(ring.Keyspaces, static k => k.Name == "default");
        lender.Return();
    }

    [Fact]
    public async Task A_silo_that_has_erased_its_copy_is_refilled_when_it_gets_an_empty_disk()
    {
        var cluster = await lender.BorrowAsync(ThreeSilos);
        await FillAsync(cluster, Orders(1));
        await RunningAsync(cluster, 3);
        await DropForADayAsync(cluster);
        var silo = cluster.Silo("dc3/silo-1");
        var replica = new ReplicaAddress(new(ordersGroup, 0), silo.Datacenter);
        await silo.Services.GetRequiredService<ReplicaRecords>().SetDroppedAsync(replica);
        await silo.Services.GetRequiredService<ErasedReplicas>().EraseAsync(replica);

        await RestoreAsync(cluster);
        await RunningAsync(cluster, 2);
        Assert.Equal("v1", Assert.IsType<ReadServed>(await cluster.Client.GetAsync(ordersName, "k1", Patience)).Entry!.ValueText());

        await silo.CrashAsync();
        silo.Disk = NewDisk();
        await silo.StartAsync();
        await RunningAsync(cluster, 3);
    }

    [Fact]
    public async Task All_replicas_of_each_datacenter_end_and_are_erased_and_the_name_is_free_for_as_many()
    {
        var cluster = await lender.BorrowAsync(SixSilos);
        var keyspace = TwoTwoOne(2);
        await FillAsync(cluster, keyspace);
        await cluster.WaitForReplicasAsync("all replicas run", all => all.Count(s => s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s is { State: "running", Leader: not null }) == 10);
        Assert.Equal(10, (await HeldAsync(cluster, ordersGroup, static (_, _) => Task.FromResult(true))).Length);

        await DropAsync(cluster, keyspace);
        await ErasedAsync(cluster, ordersGroup, cluster.Silos);
        Assert.Equal(
            from place in keyspace.Places from number in Enumerable.Range(0, 2) select ReplicaAddress.Of(new(ordersGroup, number), place).ToString() into replica orderby replica select replica,
            await HeldAsync(cluster, ordersGroup, static (records, replica) => records.IsErasedAsync(replica).AsTask()));

        await CreateAsync(cluster, keyspace);
        Assert.Empty(await ScanAsync(cluster.Clients[new("dc2")]));
        Assert.IsType<Applied>(await cluster.Clients[new("dc2")].PutAsync(ordersName, "k1", "new", Patience));
        Assert.Equal(["k1"], await ScanAsync(cluster.Clients[new("dc3")]));
        await cluster.WaitForReplicasAsync(
            "as many replicas of the new keyspace run", all => all.Count(s => s.Replica.StartsWith($"{ordersName}~", StringComparison.Ordinal) && s is { State: "running", Leader: not null }) == 10);
        lender.Return();
    }

    [Fact]
    public async Task One_of_two_replicas_in_each_of_two_datacenters_is_no_majority_of_five()
    {
        var cluster = await lender.BorrowAsync(SixSilos);
        var keyspace = TwoTwoOne(1);
        await FillAsync(cluster, keyspace);
        var all = await cluster.WaitForReplicasAsync("all replicas run", all => all.Count(s => s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s is { State: "running", Leader: not null }) == 5);

        // The ring stays where it is, in two of three datacenters.
        var staying = all.Where(static s => s.Replica is "multidc.ring/0@dc1" or "multidc.ring/0@dc2").Select(static s => s.Silo).ToArray();
        var dead = cluster.Silos.Where(silo => !staying.Contains(silo.Name)).ToArray();
        await Task.WhenAll(dead.Select(static silo => silo.CrashAsync()));
        await cluster.WaitForRingAsync("the dead silos are known to be dead", static ring => ring.Members.Count(static m => m.Datacenter.Value != "dc3") == 2);

        var dropped = await DropAsync(cluster, keyspace, static dropped => dropped is Applied
            || (dropped is Unknown unknown && unknown.Detail.Contains("have not confirmed it yet", StringComparison.Ordinal)));
        Assert.Contains("1 of its 1 shards have not confirmed it yet", Assert.IsType<Unknown>(dropped).Detail);
        await ErasedAsync(cluster, ordersGroup, cluster.Silos.Except(dead));

        await Task.WhenAll(dead.Select(static silo => silo.StartAsync()));
        await ErasedAsync(cluster, ordersGroup, cluster.Silos);
        Assert.Equal(5, (await HeldAsync(cluster, ordersGroup, static (records, replica) => records.IsErasedAsync(replica).AsTask())).Length);
        lender.Return();
    }

    /// <summary>One silo is away during the drop, and all are restarted after it.</summary>
    [Fact]
    public async Task For_a_day_it_can_be_restored_with_all_writes_and_then_it_is_erased()
    {
        var clock = new FakeTimeProvider();
        var cluster = await lender.BorrowAsync(ThreeSilos with
        {
            ConfigureSilo = silo => silo.Services.AddSingleton(new DropCountdown(clock)),
        });
        await FillAsync(cluster, Orders(2));
        await cluster.WaitForReplicasAsync("all replicas run", all => all.Count(s => s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s.State == "running") == 6);
        await cluster.Silo("dc3/silo-1").CrashAsync();

        await DropForADayAsync(cluster);
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => cluster.Clients[new("dc2")].PutAsync(ordersName, "k1", "late", Patience));
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.IsUp).Select(static silo => silo.CrashAsync()));
        await Task.WhenAll(cluster.Silos.Select(static silo => silo.StartAsync()));
        await cluster.WaitUntilAllRunAsync();
        await RefusedAsync(cluster, RejectionReason.UnknownKeyspace, () => cluster.Clients[new("dc3")].PutAsync(ordersName, "k1", "late", Patience));

        await cluster.WaitAsync(
            "the keyspace is restored", () => Operators(cluster).RestoreKeyspaceAsync(ordersName, null), static reply => reply.Failure is null, static reply => reply.ToString());
        await cluster.WaitUntilKnownAsync(ordersName);
        await cluster.WaitForReplicasAsync(
            "all replicas run again", all => all.Count(s => s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s is { State: "running", Leader: not null }) == 6);
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal($"v{i}", Assert.IsType<ReadServed>(await cluster.Client.GetAsync(ordersName, $"k{i}", Patience)).Entry!.ValueText());
        }

        Assert.IsType<Applied>(await cluster.Clients[new("dc3")].PutAsync(ordersName, "k1", "new", Patience));

        await DropForADayAsync(cluster);
        var droppedAt = clock.GetUtcNow();
        await cluster.WaitForRingAsync("the day is over", ring =>
        {
            clock.Advance(TimeSpan.FromHours(ring.DroppedKeyspaces.IsEmpty ? 0 : 1));
            return ring.DroppedKeyspaces.IsEmpty;
        });
        Assert.True(clock.GetUtcNow() - droppedAt >= TimeSpan.FromDays(1));
        await ErasedAsync(cluster, ordersGroup, cluster.Silos);
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>((await Operators(cluster).RestoreKeyspaceAsync(ordersName, null)).Failure).Reason);
    }

    /// <summary>Its data there are lost, but a majority is left. Then the keyspace can leave that datacenter too.</summary>
    [Theory]
    [InlineData]
    [InlineData("dc3")]
    public async Task It_can_be_restored_when_the_silos_no_longer_list_one_of_its_datacenters(params string[] witnesses)
    {
        var cluster = await lender.BorrowAsync(ThreeSilos with { Witnesses = witnesses });
        await FillAsync(cluster, Orders(2));
        await RunningAsync(cluster, 6);
        await DropForADayAsync(cluster);

        // In good order. Otherwise the others would wait for its connection when they start.
        await cluster.Silo("dc3/silo-1").StopAsync();
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.IsUp).Select(static silo => silo.CrashAsync()));
        var left = cluster.Silos.Where(static silo => silo.Datacenter.Value != "dc3").ToArray();
        foreach (var silo in left)
        {
            silo.Configuration = static options => options.Datacenters.RemoveAt(2);
        }

        await Task.WhenAll(left.Select(static silo => silo.StartAsync()));
        await RestoreAsync(cluster);

        // A silo that has not seen the new ring yet still answers that the keyspace was dropped.
        await RunningAsync(cluster, 4);
        for (var i = 0; i < 20; i++)
        {
            var read = await cluster.Client.GetAsync(ordersName, $"k{i}", Patience);
            Assert.True(read is ReadServed { Entry: { } entry } && entry.ValueText() == $"v{i}", $"{read}");
        }

        await cluster.WaitAsync(
            "the keyspace leaves the datacenter", () => Operators(cluster).AlterReplicasAsync(ordersName, [new("dc3")], [0]),
            static reply => reply.Failure is null, static reply => reply.ToString());
        await cluster.WaitForRingAsync("the keyspace has left it", ring =>
            ring.TryGetKeyspace(ordersName, out var orders) && orders.Datacenters.SequenceEqual([new("dc1"), new("dc2")]));
    }

    private static IOperatorGrain Operators(MultiDcTestCluster cluster) => cluster.Grains.GetGrain<IOperatorGrain>("dc1");

    // If the first attempt was not confirmed in time, the next one finds nothing to drop.
    private async Task DropForADayAsync(MultiDcTestCluster cluster)
    {
        await cluster.SettledAsync(() => Operators(cluster).DropKeyspaceAsync(ordersName, null));
        await cluster.WaitForRingAsync("the keyspace is dropped and kept", ring => ring.IsKept(ordersGroup));
    }

    private Task<IReadOnlyList<ReplicaStatus>> RunningAsync(MultiDcTestCluster cluster, int replicas) =>
        cluster.WaitForReplicasAsync($"{replicas} replicas run", all => replicas == all.Count(s =>
            s.Replica.StartsWith($"{ordersGroup}/", StringComparison.Ordinal) && s is { State: "running", Leader: not null }));

    // If the first attempt was not confirmed in time, the next one finds nothing to restore.
    private async Task RestoreAsync(MultiDcTestCluster cluster)
    {
        var reply = await cluster.WaitAsync(
            "it is decided whether the keyspace is restored", () => Operators(cluster).RestoreKeyspaceAsync(ordersName, null),
            static reply => reply.Failure is null or Rejected { Reason: not RejectionReason.Unavailable },
            static reply => reply.ToString());
        Assert.True(reply.Failure is null or Rejected { Reason: RejectionReason.UnknownKeyspace }, reply.ToString());
        await cluster.WaitForRingAsync("the keyspace is back", ring => ring.TryGetKeyspace(ordersName, out _));
    }

    private KeyspaceDescriptor TwoTwoOne(int shards) => new(ordersName, shards, [new("dc1"), new("dc2"), new("dc3")]) { Replicas = [2, 2, 1] };

    private KeyspaceDescriptor Orders(int shards) => new(ordersName, shards, [new("dc1"), new("dc2"), new("dc3")]);

    private static async Task<Rejected> RefusedAsync(MultiDcTestCluster cluster, RejectionReason reason, Func<Task<WriteResult>> write)
    {
        var rejected = Assert.IsType<Rejected>(await cluster.SettledAsync(write));
        Assert.Equal(reason, rejected.Reason);
        return rejected;
    }

    // No shard serves its part, and the part for another keyspace does not suffer.
    private Task RefusedInBundleAsync(MultiDcTestCluster cluster, KeyspaceDescriptor dropped) =>
        cluster.WhileLedAsync(cluster.ShardOf("k1"), leader =>
        {
            var replicas = Enumerable.Range(0, dropped.ShardCount).Select(i => new ReplicaAddress(new(ordersGroup, i), leader.Datacenter));
            var bundle = new Bundle(
                [.. replicas.Prepend(leader).Select(static one => new BundlePart($"{one}", null, [new("k1"u8.ToArray(), Patience)]))]);
            return cluster.WaitAsync(
                "the shards refuse their parts of a bundle",
                async () =>
                {
                    var answers = await BundleCalls.SendAsync(cluster.Grains.GetGrain<IBundleGrain>(leader.Datacenter.Value), bundle);
                    Assert.IsType<ReadServed>(answers[0].Reads![0]);
                    return answers[1..].Select(static answer => Assert.IsType<ReadRejected>(answer.Reads![0]).Reason).ToArray();
                },
                static reasons => reasons.Contains(RejectionReason.UnknownKeyspace), static reasons => string.Join(", ", reasons));
        });

    private static async Task CreateAsync(MultiDcTestCluster cluster, KeyspaceDescriptor keyspace)
    {
        // A client whose datacenter lags would take the one that was dropped for the new one.
        foreach (var client in cluster.Clients.Values)
        {
            await cluster.WaitAsync(
                $"no keyspace is named {keyspace.Name}",
                () => client.ListKeyspacesAsync(),
                all => all?.All(k => k.Name != keyspace.Name) == true,
                static all => string.Join(", ", all?.Select(static k => k.Group) ?? []));
        }

        await cluster.CreateKeyspaceAsync(keyspace);
    }

    // Most replicas of each shard must confirm it within seconds. Where they stood still meanwhile the keyspace is gone all the same, but
    // the outcome is Unknown, and some may serve a little longer. Then one that takes its place is dropped, until that is confirmed.
    private static Task<WriteResult> DropAsync(
        MultiDcTestCluster cluster, KeyspaceDescriptor keyspace, Func<WriteResult, bool>? isWanted = null)
    {
        isWanted ??= static dropped => dropped is Applied;
        return cluster.WaitAsync(
            "a drop is confirmed",
            async () =>
            {
                var dropped = await cluster.Client.DropKeyspaceAsync(keyspace.Name);
                await cluster.SettledAsync(() => cluster.Client.EraseKeyspaceAsync(keyspace.Name));
                if (!isWanted(dropped))
                {
                    Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync(keyspace)));
                }

                return dropped;
            },
            isWanted,
            static dropped => dropped.ToString());
    }

    private async Task FillAsync(MultiDcTestCluster cluster, KeyspaceDescriptor keyspace)
    {
        await CreateAsync(cluster, keyspace);
        var ring = await cluster.WaitForRingAsync("the keyspace is there", seen => seen.TryGetKeyspace(keyspace.Name, out _));
        ordersGroup = ring.Keyspaces.Single(one => one.Name == keyspace.Name).Group;
        for (var i = 0; i < 20; i++)
        {
            Assert.IsType<Applied>(await cluster.Client.PutAsync(keyspace.Name, $"k{i}", $"v{i}", Patience));
        }
    }

    // Which of a keyspace's replicas the stores have of which it holds, sorted: every one once, as no two are on one store.
    private static async Task<string[]> HeldAsync(MultiDcTestCluster cluster, string group, Func<ReplicaRecords, ReplicaAddress, Task<bool>> holds)
    {
        var held = new List<string>();
        foreach (var silo in cluster.Silos)
        {
            foreach (var name in await silo.Services.GetRequiredService<IReplicaStore>().ListReplicasAsync())
            {
                if (ReplicaAddress.TryParse(name.Value, out var replica) && replica.Shard.Keyspace == group && await holds(silo.Services.GetRequiredService<ReplicaRecords>(), replica))
                {
                    held.Add(name.Value);
                }
            }
        }

        return [.. held.Order()];
    }

    // As the stores have it: every replica is known to have ended, and has neither entries nor rows.
    private static async Task ErasedAsync(MultiDcTestCluster cluster, string group, IEnumerable<TestSilo> silos)
    {
        foreach (var silo in silos)
        {
            var store = silo.Services.GetRequiredService<IReplicaStore>();
            var records = silo.Services.GetRequiredService<ReplicaRecords>();
            await cluster.WaitAsync(
                $"{silo.Name} has erased '{group}'",
                async () =>
                {
                    var left = new List<ReplicaAddress>();
                    foreach (var name in await store.ListReplicasAsync())
                    {
                        if (ReplicaAddress.TryParse(name.Value, out var replica) && replica.Shard.Keyspace == group && !await records.IsErasedAsync(replica))
                        {
                            left.Add(replica);
                        }
                    }

                    return left;
                },
                static left => left.Count == 0,
                static left => string.Join(", ", left));
            foreach (var name in (await store.ListReplicasAsync()).Where(name => name.Value.StartsWith($"{group}/", StringComparison.Ordinal)))
            {
                await using var opened = (await store.OpenAsync(name, null))!;
                Assert.Empty(opened.Recovered.Entries);
                using var view = opened.State.OpenView();
                Assert.Empty(await view.ScanAsync(default, null).ToArrayAsync());
            }
        }
    }

    private static async Task<MultiDcUnavailableException> EndOfAsync(IAsyncEnumerator<WatchBatch> watch) => await Assert.ThrowsAsync<MultiDcUnavailableException>(async () =>
    {
        while (await watch.MoveNextAsync())
        {
        }
    });

    private async Task<string[]> ScanAsync(IMultiDcClient client) => await client.ScanAsync(ordersName, "", Patience).Select(static entry => Encoding.UTF8.GetString(entry.Key.Span)).ToArrayAsync();
}
