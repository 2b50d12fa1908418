using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.Testing.Cluster.ClusterSettling;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>The shards of a keyspace get other replicas while clients write.</summary>
[Trait("Tier", "cluster")]
public sealed class AlteredReplicasTests(ITestOutputHelper output)
{
    private const string Keyspace = "growing";
    private static readonly DatacenterId Dc1 = new("dc1");
    private static readonly DatacenterId Dc2 = new("dc2");
    private static readonly DatacenterId Dc3 = new("dc3");

    [Fact]
    public async Task One_replica_becomes_three_silos_then_three_datacenters_then_one_elsewhere_and_three_again()
    {
        await using var cluster = await StartAsync(
            new() { ShardCount = 1, SilosPerDatacenter = 3, InitiallyDown = ["dc2/silo-2", "dc2/silo-3", "dc3/silo-2", "dc3/silo-3"] });
        await cluster.WaitUntilAllRunAsync();
        await cluster.CreateKeyspaceAsync(new(Keyspace, 2, [Dc1]));
        var writes = new AcknowledgedWrites(Keyspace);
        await writes.WriteAsync(cluster.Client, 20);

        await AlterAsync(cluster, writes, [Dc1], [3]);
        var after = await UntilExactlyAsync(cluster, "dc1", "dc1#2", "dc1#3");
        await cluster.Silo(after[0].Silo).CrashAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await cluster.Silo(after[0].Silo).StartAsync();
        await UntilExactlyAsync(cluster, "dc1", "dc1#2", "dc1#3");

        await AlterAsync(cluster, writes, [Dc1, Dc2, Dc3], [1, 1, 1]);
        await UntilExactlyAsync(cluster, "dc1", "dc2", "dc3");

        await AlterAsync(cluster, writes, [Dc1, Dc2], [0, 0]);
        await UntilExactlyAsync(cluster, "dc3");

        // The seats that were taken away are had by others now.
        await AlterAsync(cluster, writes, [Dc1, Dc2], [1, 1]);
        await UntilExactlyAsync(cluster, "dc1", "dc2", "dc3");
        await cluster.Silo("dc3/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
        output.WriteLine($"{writes.Count} acknowledged writes are all there");
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task The_ring_gets_three_replicas_too_and_outlives_the_silo_on_which_it_was_founded()
    {
        await using var cluster = await StartAsync(new() { ShardCount = 1, Datacenters = ["dc1"], SilosPerDatacenter = 3 });
        var before = await cluster.WaitUntilAllRunAsync();
        var writes = new AcknowledgedWrites();
        await AlterAsync(cluster, writes, [Dc1], [3], "default");
        await AlterAsync(cluster, writes, [Dc1], [3], ShardId.Ring.Keyspace);
        var first = cluster.Silo(before.Single(static s => s.Replica == "multidc.ring/0@dc1").Silo);
        await cluster.WaitForReplicasAsync(
            "six replicas run", static all => all.Count(static s => s is { State: "running", Leader: not null }) == 6);
        await first.CrashAsync();
        await cluster.CreateKeyspaceAsync(new("later", 1, [Dc1]));
        await writes.WriteAsync(cluster.Client, 20);

        // All restart, and the first one is still away. Orleans lets no silo start while one that is not declared dead does not answer.
        TestSilo[] others = [.. cluster.Silos.Where(silo => silo != first)];
        await cluster.WaitAsync(
            "the first one is declared dead",
            () => Task.FromResult(others[0].Services.GetRequiredService<ISiloTopology>().SilosOf(Dc1).Count),
            static count => count == 2, static count => $"there are {count} silos");
        await Task.WhenAll(others.Select(static silo => silo.CrashAsync()));
        await Task.WhenAll(others.Select(static silo => silo.StartAsync()));
        await cluster.CreateKeyspaceAsync(new("last", 1, [Dc1]));
        await writes.RequireAllAsync(cluster.Client);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_founder_of_the_only_datacenter_that_has_lost_its_disk_joins_the_ring_again()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ShardCount = 1, Datacenters = ["dc1"], SilosPerDatacenter = 3 });
        var before = await cluster.WaitUntilAllRunAsync();
        var writes = new AcknowledgedWrites();
        await AlterAsync(cluster, writes, [Dc1], [3], "default");
        await AlterAsync(cluster, writes, [Dc1], [3], ShardId.Ring.Keyspace);
        var founder = cluster.Silo(before.Single(static s => s.Replica == "multidc.ring/0@dc1").Silo);

        // Only a registered store is replaced. The founder registers as the ring's home last.
        var register = founder.Services.GetRequiredService<SystemShards>().GetRegister(Patience);
        await cluster.WaitAsync(
            "the founder is registered", () => register.GetHomeAsync("multidc.ring/0@dc1"),
            static home => home is not null, static _ => "it is not");
        await founder.CrashAsync();
        founder.Disk = NewDisk();
        await founder.StartAsync();
        await cluster.WaitAsync(
            "both replicas vote again on the new disk",
            () => Task.FromResult(new[] { "default", ShardId.Ring.Keyspace }.Count(keyspace => cluster.Log.Lines.Any(line =>
                line.Contains($"Replica {keyspace}/", StringComparison.Ordinal)
                && line.Contains($"votes again, now on store {founder.Disk.Identity.StoreId}", StringComparison.Ordinal)))),
            static voting => voting == 2,
            static voting => $"{voting} do");

        // They count.
        await cluster.Silos.First(silo => silo != founder).CrashAsync();
        await cluster.CreateKeyspaceAsync(new("later", 1, [Dc1]));
        await writes.RequireAllAsync(cluster.Client);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task The_ring_outlives_a_founder_that_is_lost_before_any_other_silo_has_asked_for_the_ring()
    {
        // The ring grain is on the founder, and then on a silo without any replica.
        string[] names = [.. new HashRing(Enumerable.Range(1, 4).Select(static i => ($"dc1/silo-{i}", 1)))
            .OwnersFrom(HashRing.HashOf("dc1"))];
        await using var cluster = await StartAsync(new()
        {
            ShardCount = 1,
            Datacenters = ["dc1"],
            SilosPerDatacenter = 4,
            InitiallyDown = names[1..],
            ConfigureSilo = static silo => silo.Services.Remove(silo.Services.Single(
                static service => service.ServiceType == typeof(IBackgroundJob) && service.ImplementationType == typeof(RingWaker))),
        });
        var (founder, next) = (cluster.Silo(names[0]), cluster.Silo(names[1]));
        var earlier = founder.Services.GetRequiredService<RingView>().Ring;
        await Task.WhenAll(names[2..].Select(name => cluster.Silo(name).StartAsync()));
        await AlterAsync(cluster, new(), [Dc1], [3], ShardId.Ring.Keyspace);
        await next.StartAsync();
        next.Services.GetRequiredService<RingView>().Learn(earlier);
        await founder.CrashAsync();
        await cluster.CreateKeyspaceAsync(new("later", 1, [Dc1]));
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_datacenter_gets_a_replica_back_although_no_client_calls_it()
    {
        await using var cluster = await StartAsync(new() { Datacenters = ["dc1", "dc2"], ShardCount = 1 });
        var writes = new AcknowledgedWrites();
        var records = cluster.Silo("dc2/silo-1").Services.GetRequiredService<ReplicaRecords>();

        // When dc2 has woken this replica, it has also seen that the others run.
        await cluster.CreateKeyspaceAsync(new(Keyspace, 1, [Dc2]));
        await cluster.WaitAsync(
            "a new replica is woken", () => records.GetDescriptorAsync(new(new(Keyspace, 0), Dc2)).AsTask(),
            static founded => founded is not null, static _ => "it is not");
        await AlterAsync(cluster, writes, [Dc2], [0], "default");
        await cluster.WaitAsync(
            "its copy is erased", () => records.IsErasedAsync(new(new("default", 0), Dc2)).AsTask(),
            static isErased => isErased, static _ => "it is not");
        await AlterAsync(cluster, writes, [Dc2], [1], "default");
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task What_cannot_be_done_is_refused_before_anything_is_written()
    {
        await using var cluster = await StartAsync(new() { SilosPerDatacenter = 2, ShardCount = 1, InitiallyDown = ["dc3/silo-2"] });
        await cluster.WaitUntilAllRunAsync();
        await RequireRefusalAsync("there is no datacenter 'dc4'", [new("dc4")], [1]);
        await RequireRefusalAsync("datacenter dc3 has 1 silo, and 2 replicas of a shard need 2", [Dc3], [2]);
        await RequireRefusalAsync("would have no replicas", [Dc1, Dc2, Dc3], [0, 0, 0]);
        await RequireRefusalAsync("there is no keyspace 'other'", [Dc3], [0], "other");
        await RequireRefusalAsync("each datacenter needs one number", [Dc3], []);

        // It gets no majority before dc3 is lost, because that has too few silos for it.
        var half = new KeyspaceDescriptor("half", 1, [Dc1, Dc3]) { Replicas = [1, 3] };
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync(half)));
        await cluster.Silo("dc3/silo-1").CrashAsync();
        await cluster.WaitAsync(
            "the way out is named", () => RefusalAsync([Dc3], [0], "half"),
            static refusal => refusal.Contains("run 'multidc keyspace drop half --now'", StringComparison.Ordinal),
            static refusal => refusal);
        await cluster.WaitAsync(
            "the silent replica is named", () => RefusalAsync([Dc1], [2], "default"),
            static refusal => refusal.Contains("replica default/0@dc3 does not run", StringComparison.Ordinal), static refusal => refusal);

        // But the datacenter that is away can be left out.
        await AlterAsync(cluster, new(), [Dc3, Dc1], [0, 2], "default");

        async Task RequireRefusalAsync(string expected, DatacenterId[] datacenters, int[] replicas, string keyspace = "default") =>
            Assert.Contains(expected, await RefusalAsync(datacenters, replicas, keyspace));

        async Task<string> RefusalAsync(DatacenterId[] datacenters, int[] replicas, string keyspace)
        {
            var reply = await cluster.Grains.GetGrain<IOperatorGrain>("dc1").AlterReplicasAsync(keyspace, [.. datacenters], [.. replicas]);
            Assert.False(reply.HasChanged);
            return Assert.IsType<Rejected>(reply.Failure).Detail;
        }
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task Replicas_that_their_group_has_removed_join_again_if_the_order_is_taken_back()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { Datacenters = ["dc2", "dc1", "dc3", "dc4"], SilosPerDatacenter = 1, ShardCount = 1 });
        await cluster.WaitUntilAllRunAsync();
        await cluster.CreateKeyspaceAsync(new(Keyspace, 1, [Dc2]));

        // The first datacenter by name ends changes. Without it, each order finds the one before it unfinished.
        await cluster.Silo("dc1/silo-1").CrashAsync();
        var writes = new AcknowledgedWrites(Keyspace);
        await OrderAsync(1);
        await cluster.WaitAsync(
            "the new replicas know that they vote, and ask no more",
            () => Task.FromResult(cluster.Log.Lines.Count(static line =>
                line.Contains($"{Keyspace}/0@", StringComparison.Ordinal) && line.Contains("votes again", StringComparison.Ordinal))),
            static count => count == 2, static count => $"{count} do");
        await OrderAsync(0);
        await OrderAsync(1);
        await UntilExactlyAsync(cluster, ["dc2", "dc3", "dc4"], shards: 1);
        await writes.RequireAllAsync(cluster.Clients[Dc3]);

        async Task OrderAsync(int elsewhere)
        {
            var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc2");
            await cluster.WaitAsync(
                "the ring takes the order", () => operators.AlterReplicasAsync(Keyspace, [Dc3, new("dc4")], [elsewhere, elsewhere]),
                static reply => reply is { Failure: null, HasChanged: true }, static reply => $"{reply}");
            await cluster.WaitAsync(
                $"the shard has {elsewhere} replicas elsewhere", () => operators.GetReplicaChangeAsync(Keyspace),
                static report => report is { Failure: null, Keyspace.IsChangingReplicas: true, Waiting.IsEmpty: true },
                static report => string.Join("; ", report.Waiting));
            await writes.WriteAsync(cluster.Client, 10);
        }
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_replica_that_was_never_let_in_ends_when_its_order_is_taken_back()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 1, ShardCount = 1 });
        await cluster.WaitUntilAllRunAsync();
        await cluster.CreateKeyspaceAsync(new(Keyspace, 1, [Dc1]));
        cluster.Raft.CutOneWay(Dc1, Dc2);
        var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        await cluster.WaitAsync(
            "the shard has a leader", () => operators.AlterReplicasAsync(Keyspace, [Dc2], [1]),
            static reply => reply.Failure is null, static reply => $"{reply}");
        var newcomer = cluster.Replica(new(new(Keyspace, 0), Dc2));
        await cluster.WaitAsync("the new replica asks", newcomer.GetStatusAsync, TakesPart, Describe);
        await AlterAsync(cluster, new(Keyspace), [Dc2], [0]);
        await cluster.WaitAsync(
            "the new replica has ended",
            () => Task.FromResult(cluster.Log.Lines.Any(static line =>
                line.Contains($"{Keyspace}/0@dc2 has moved away, and its copy here is erased", StringComparison.Ordinal))),
            static has => has, static _ => "it has not");
    }

    // Writes meanwhile. Returns when the ring has forgotten the old places.
    private static async Task AlterAsync(
        MultiDcTestCluster cluster, AcknowledgedWrites writes, DatacenterId[] datacenters, int[] replicas,
        string keyspace = Keyspace)
    {
        var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        await cluster.WaitAsync(
            "the ring takes the change", () => operators.AlterReplicasAsync(keyspace, [.. datacenters], [.. replicas]),
            static reply => reply.Failure is null, static reply => $"{reply}");
        ReplicaChangeReport? report = null;
        await cluster.WaitAsync(
            "all shards have changed",
            async () =>
            {
                await writes.WriteAsync(cluster.Client, 5);
                return report = await operators.GetReplicaChangeAsync(keyspace);
            },
            static report => report is { Keyspace.IsChangingReplicas: false }, static report => string.Join("; ", report.Waiting));
    }

    private static Task<IReadOnlyList<ReplicaStatus>> UntilExactlyAsync(MultiDcTestCluster cluster, params string[] places) =>
        UntilExactlyAsync(cluster, places, shards: 2);

    private static async Task<IReadOnlyList<ReplicaStatus>> UntilExactlyAsync(MultiDcTestCluster cluster, string[] places, int shards)
    {
        var all = await cluster.WaitForReplicasAsync(
            $"the replicas in {string.Join(", ", places)} run",
            all => Mine(all).Select(static status => status.Replica).Order(StringComparer.Ordinal).SequenceEqual(
                    places.SelectMany(place => Enumerable.Range(0, shards).Select(shard => $"{Keyspace}/{shard}@{place}"))
                        .Order(StringComparer.Ordinal))
                && Mine(all).All(static status => status is { State: "running", Leader: not null }));
        return [.. Mine(all)];
    }

    private static IEnumerable<ReplicaStatus> Mine(IReadOnlyList<ReplicaStatus> all) =>
        all.Where(static status => status.Replica.StartsWith($"{Keyspace}/", StringComparison.Ordinal));
}
