using MultiDc.Grains;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A silo comes back under its old name with an empty data folder: its replicas are replaced, refilled, and count again.</summary>
[Trait("Tier", "cluster")]
public sealed class WipedStoreTests(ITestOutputHelper output)
{
    private static readonly MultiDcTestClusterOptions ThreeSilos = new() { SilosPerDatacenter = 1, ShardCount = 2 };

    // Where all replicas were founded.
    private HashSet<Guid> firstStores = [];

    [Fact]
    public async Task A_wiped_store_is_refilled_and_then_another_datacenter_may_be_lost()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        var writes = await BeginAsync(cluster, new("dc2"));
        var silo = cluster.Silo("dc2/silo-1");
        await silo.CrashAsync();
        silo.Disk = NewDisk();
        await silo.StartAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await CaughtUpAsync(cluster);

        // All that was acknowledged must be in the refilled store, and its vote count: one of the two that had everything is gone.
        await cluster.Silo("dc1/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Clients[new("dc3")], 20);
        await writes.RequireAllAsync(cluster.Clients[new("dc3")]);
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_replica_is_joining_until_it_has_its_vote()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        await BeginAsync(cluster, new("dc1"));
        var refilled = new ReplicaAddress(new("default", 0), new("dc2"));
        var silo = cluster.Silo("dc2/silo-1");
        await silo.CrashAsync();
        silo.Disk = NewDisk();

        // Its group takes it in, but it gets no snapshot.
        cluster.Raft.CutAround(refilled);
        await silo.StartAsync();
        var all = await cluster.WaitForReplicasAsync("it takes part", all => all.Any(s => s.Replica == refilled.ToString() && s.Epoch > 0));
        Assert.Equal("joining", all.Single(s => s.Replica == refilled.ToString()).State);

        cluster.Raft.Heal();
        await CaughtUpAsync(cluster);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task The_replaced_store_is_refused_when_it_comes_back_and_the_one_that_took_its_place_is_not()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        var writes = await BeginAsync(cluster, new("dc2"));
        var silo = cluster.Silo("dc2/silo-1");
        await silo.CrashAsync();
        var old = silo.Disk;
        var fresh = silo.Disk = NewDisk();
        await silo.StartAsync();
        await CaughtUpAsync(cluster);
        await writes.WriteAsync(cluster.Client, 20);

        await silo.CrashAsync();
        silo.Disk = old;
        await silo.StartAsync();
        var all = await cluster.WaitUntilRefusedAsync("the old store's replicas are refused, the others lead", static s => IsIn(s, "dc2"));
        Assert.All(all.Where(static s => IsIn(s, "dc2")), s => Assert.Contains($"store {fresh.Identity.StoreId} has replaced this store", s.Detail));
        await writes.WriteAsync(cluster.Client, 20);

        await silo.CrashAsync();
        silo.Disk = fresh;
        await silo.StartAsync();
        await CaughtUpAsync(cluster);
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_store_is_wiped_again_while_it_is_refilled_and_after()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        var writes = await BeginAsync(cluster, new("dc1"));
        var silo = cluster.Silo("dc2/silo-1");
        for (var i = 0; i < 3; i++)
        {
            await silo.CrashAsync();
            silo.Disk = NewDisk();
            await silo.StartAsync();
            if (i == 0)
            {
                // Somewhere in between.
                await cluster.WaitForReplicasAsync("one is refilled", static all => all.Any(static s => IsIn(s, "dc2") && s is { State: "running" or "presenting" or "joining" }));
            }
            else
            {
                await CaughtUpAsync(cluster);
            }

            await writes.WriteAsync(cluster.Client, 20);
        }

        await cluster.Silo("dc3/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task All_stores_are_wiped_one_after_the_other_and_nothing_is_lost()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        var writes = await BeginAsync(cluster, new("dc1"));
        foreach (var silo in cluster.Silos)
        {
            await silo.CrashAsync();
            silo.Disk = NewDisk();
            await silo.StartAsync();
            await writes.WriteAsync(cluster.Clients.First(client => client.Key != silo.Datacenter).Value, 20);
            await CaughtUpAsync(cluster);
        }

        // Nobody is left who was there when the groups were founded.
        await cluster.Silo("dc1/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Clients[new("dc3")], 20);
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_wiped_witness_is_a_witness_again_and_then_a_full_datacenter_may_be_lost()
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos with { Witnesses = ["dc3"] });
        var writes = await BeginAsync(cluster, new("dc1"));
        var silo = cluster.Silo("dc3/silo-1");
        await silo.CrashAsync();
        silo.Disk = NewDisk();
        await silo.StartAsync();
        await writes.WriteAsync(cluster.Client, 20);
        Assert.All(await CaughtUpAsync(cluster), static s => Assert.Equal(IsIn(s, "dc3"), s.Role == "Witness"));

        await cluster.Silo("dc1/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Clients[new("dc2")], 20);
        await writes.RequireAllAsync(cluster.Clients[new("dc3")]);
    }

    [Theory]
    [Trait("Group", "faults")]
    [InlineData("dc2/silo-1", "is registered as the store of silo", 4)]
    [InlineData("dc2/silo-1", "default/0@dc2 was created on store", 2)]
    [InlineData("dc2/silo-1", "replaces default/0@dc2", 1)]
    [InlineData("dc2/silo-1", "replaces default/0@dc2", 2)]
    [InlineData("dc1/silo-1", "replaces default/0@dc2", 1)]
    [InlineData("dc1/silo-1", "replaces default/0@dc2", 2)]
    public async Task A_crash_at_any_step_is_resumed(string crashing, string step, int times)
    {
        await using var cluster = await BriefCluster.StartAsync(ThreeSilos);
        var writes = await BeginAsync(cluster, new("dc1"));
        var silo = cluster.Silo("dc2/silo-1");
        await silo.CrashAsync();
        silo.Disk = NewDisk();
        await silo.StartAsync();
        await cluster.WaitAsync(
            $"{step}, or all that comes after it",
            () => Task.FromResult(cluster.Log.Lines),
            lines => lines.Count(line => line.Contains(step, StringComparison.Ordinal)) >= times
                || lines.Any(static line => line.Contains("default/0@dc2 votes again", StringComparison.Ordinal)),
            static lines => string.Join("\n", lines.TakeLast(20)));
        await cluster.Silo(crashing).CrashAsync();
        await cluster.Silo(crashing).StartAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await CaughtUpAsync(cluster);

        await cluster.Silo("dc3/silo-1").CrashAsync();
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task Of_two_silos_only_the_replicas_of_the_wiped_one_are_replaced()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 4 });
        var writes = await BeginAsync(cluster, new("dc1"));
        var before = await cluster.WaitUntilAllRunAsync();
        var (wiped, other) = (cluster.Silo("dc2/silo-1"), cluster.Silo("dc2/silo-2"));
        var untouched = before.Where(s => s.Silo == other.Name).Select(static s => s.Replica).ToHashSet();
        Assert.NotEmpty(untouched);
        Assert.Contains(before, s => s.Silo == wiped.Name);

        await wiped.CrashAsync();
        wiped.Disk = NewDisk();
        await wiped.StartAsync();
        await writes.WriteAsync(cluster.Client, 20);
        var after = await CaughtUpAsync(cluster);
        Assert.All(after.Where(s => untouched.Contains(s.Replica)), s =>
        {
            Assert.Equal(other.Name, s.Silo);
            Assert.DoesNotContain(cluster.Log.Lines, line => line.Contains($" replaces {s.Replica} ", StringComparison.Ordinal)
                || line.Contains($"{s.Replica} votes again", StringComparison.Ordinal));
        });
        await writes.RequireAllAsync(cluster.Clients[new("dc2")]);
    }

    private async Task<AcknowledgedWrites> BeginAsync(MultiDcTestCluster cluster, DatacenterId leader)
    {
        await cluster.WaitUntilAllRunAsync();
        firstStores = [.. cluster.Silos.Select(static silo => silo.Disk.Identity.StoreId)];
        await cluster.WaitAsync(
            "all stores are registered",
            () => Task.FromResult(cluster.Log.Lines),
            lines => firstStores.All(store => lines.Any(line => line.Contains($"Store {store} is registered", StringComparison.Ordinal))),
            static lines => string.Join("\n", lines.Where(static line => line.Contains("is registered", StringComparison.Ordinal))));
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        foreach (var status in (await cluster.Client.GetStatusAsync()).Where(static s => s.Role == "Leader"))
        {
            await cluster.ReplicaAsSilo(status.Replica).TransferLeadershipAsync(leader);
        }

        return writes;
    }

    private async Task<IReadOnlyList<ReplicaStatus>> CaughtUpAsync(MultiDcTestCluster cluster)
    {
        var all = await cluster.WaitForReplicasAsync(
            "all replicas run, have a leader and have caught up",
            all => all.Count == 3 * (cluster.Options.ShardCount + 1) && all.All(s => s is { State: "running", Leader: not null }
                && s.AppliedIndex == all.Where(o => ShardOf(o) == ShardOf(s)).Max(static o => o.LastIndex)));
        await cluster.WaitAsync(
            "all replacements are settled",
            () => Task.FromResult(cluster.Log.Lines.Where(static line => line.Contains("votes again, now on store", StringComparison.Ordinal)).ToArray()),
            lines => all.Where(s => IsReplaced(cluster, s)).All(s => lines.Any(line =>
                line.Contains($"{s.Replica} votes", StringComparison.Ordinal) && line.Contains(cluster.Silo(s.Silo).Disk.Identity.StoreId.ToString(), StringComparison.Ordinal))),
            static lines => string.Join("\n", lines));
        foreach (var status in all)
        {
            output.WriteLine(Describe(status));
        }

        return all;
    }

    // Not as the leader's log has it, which does not tell of a replacement that it had no patience for.
    private bool IsReplaced(MultiDcTestCluster cluster, ReplicaStatus status) =>
        !firstStores.Contains(cluster.Silo(status.Silo).Disk.Identity.StoreId);

    private static bool IsIn(ReplicaStatus status, string datacenter) => status.Replica.EndsWith($"@{datacenter}", StringComparison.Ordinal);

    private static string ShardOf(ReplicaStatus status) => status.Replica[..status.Replica.IndexOf('@')];
}
