using Microsoft.Extensions.DependencyInjection;
using MultiDc.Backup;
using MultiDc.Testing.Tools;

namespace MultiDc.Registers.Tests;

/// <summary>Lost disks, other datacenters, rebuilds that fail, and backups.</summary>
[Trait("Tier", "cluster")]
public sealed class LifeTests(LifeCluster shared) : IClassFixture<LifeCluster>, IDisposable
{
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1);

    private readonly TemporaryFolder folder = new();

    private MultiDcTestCluster Cluster => shared.Cluster;

    public void Dispose()
    {
        Cluster.Heal();
        folder.Dispose();
    }

    [Fact]
    public async Task After_a_lost_disk_and_a_rebuild_another_datacenter_may_be_lost()
    {
        var flags = await Cluster.CreateRegistersAsync("wiped");
        var large = new string('x', RegisterLimits.MaxValueBytes);
        await Parallel.ForAsync(0, 60, async (i, stop) => await flags.PutAsync($"large/{i}", large, cancellationToken: stop));
        await Cluster.KillAsync("dc2");
        Cluster.Silo("dc2/silo-1").Disk = MultiDcTestCluster.NewDisk();
        await Cluster.RestartAsync("dc2");
        await Cluster.WaitForAcceptorsAsync("wiped", "running", "joining", "running");
        await flags.PutAsync("primary", "pg1");

        Assert.InRange((await Cluster.RebuildWhileCountingAsync("wiped")).CopiedKeys.GetValueOrDefault(), 61, 62);
        await WaitUntilRingIsWholeAsync();
        Cluster.Isolate("dc1");
        var west = Cluster.ClientIn("dc2").Keyspace("wiped");
        Assert.Equal("pg1", await west.GetStringAsync("primary"));
        await Parallel.ForAsync(
            0, 60, async (i, stop) => Assert.Equal(large, await west.GetStringAsync($"large/{i}", cancellationToken: stop)));
    }

    [Fact]
    public async Task Writes_log_no_errors_for_the_acceptors_and_replicas_of_a_dead_datacenter()
    {
        await Cluster.CreateRegistersAsync("quiet");
        var silo = Cluster.Silo("dc1/silo-1").Services;
        var client = silo.GetRequiredService<IMultiDcClient>();
        await Cluster.KillAsync("dc3");
        await MarkLogAsync("marker-before");
        foreach (var keyspace in new[] { "quiet", "default" })
        {
            await Cluster.WaitAsync(
                $"{keyspace} accepts a write", () => client.PutAsync(keyspace, "quiet", "yes"),
                static result => result is Applied, static result => $"{result}");
        }

        await MarkLogAsync("marker-after");
        var failedPlacements = Cluster.Log.Lines
            .SkipWhile(static line => !line.Contains("marker-before/2@", StringComparison.Ordinal))
            .Where(static line => line.Contains("@dc3' must run", StringComparison.Ordinal))
            .ToArray();
        await Cluster.RestartAsync("dc3");
        await WaitUntilRingIsWholeAsync();
        await Cluster.WaitForAcceptorsAsync("quiet", "running", "running", "running");

        Assert.NotEmpty(failedPlacements);
        Assert.All(failedPlacements, static line => Assert.Contains("marker-", line, StringComparison.Ordinal));

        // Earlier calls exhaust Orleans' placement retries, and are logged, before the last of these.
        async Task MarkLogAsync(string name)
        {
            for (var shard = 0; shard <= 2; shard++)
            {
                var replica = silo.GetRequiredService<IGrainFactory>().GetGrain<IReplicaGrain>($"{name}/{shard}@dc3");
                await Assert.ThrowsAnyAsync<OrleansException>(replica.GetStatusAsync);
            }
        }
    }

    [Fact]
    public async Task A_keyspace_moves_to_other_datacenters_with_its_revisions()
    {
        var flags = await Cluster.CreateRegistersAsync("moving");
        await flags.PutAsync("primary", "pg1");
        await flags.PutAsync("gone", "soon");
        var deleted = Assert.IsType<Applied>(await Cluster.Client.WriteAsync("moving", new DeleteOperation("gone"u8.ToArray())));

        await Cluster.RebuildWhileCountingAsync("moving", "dc3");
        Assert.Equal("dc3", string.Join(',', (await Cluster.DescribeAsync("moving")).Datacenters));
        await Cluster.RebuildWhileCountingAsync("moving", "dc2", "dc1");
        Assert.Equal("dc1,dc2", string.Join(',', (await Cluster.DescribeAsync("moving")).Datacenters));

        Assert.Equal("pg1", await flags.GetStringAsync("primary"));
        Assert.Null(await flags.GetStringAsync("gone"));
        var again = Assert.IsType<Applied>(await Cluster.Client.PutAsync("moving", "gone", "back"));
        Assert.Equal(deleted.Revision.Value + 1, again.Revision.Value);

        var nowhere = await Cluster.RebuildsIn("dc1").BeginRebuildAsync("moving", [new("dc9")]);
        Assert.Contains("there is no datacenter 'dc9'", Assert.IsType<Rejected>(nowhere.Failure).Detail);
    }

    [Fact]
    public async Task Without_a_majority_a_rebuild_changes_nothing()
    {
        var flags = await Cluster.CreateRegistersAsync("few");
        await Cluster.RebuildWhileCountingAsync("few", "dc1", "dc3");
        var before = await Cluster.DescribeAsync("few");
        Cluster.Isolate("dc3");
        var report = await Cluster.WaitForEndAsync("few", await Cluster.BeginRebuildAsync("few", "dc1", "dc1"));
        Cluster.Heal();

        Assert.Contains("no majority of the present acceptors", Assert.IsType<Rejected>(report.Outcome!.Failure).Detail);
        Assert.Null(report.CopiedKeys);
        Assert.Equal(before.AcceptorGeneration, (await Cluster.DescribeAsync("few")).AcceptorGeneration);
        await flags.PutAsync("primary", "pg1");
    }

    [Fact]
    public async Task A_rebuild_that_dies_after_the_seal_pauses_the_keyspace_until_the_next_one()
    {
        var flags = await Cluster.CreateRegistersAsync("dying");
        await flags.PutAsync("primary", "pg1");
        shared.CopyStop = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = await Cluster.BeginRebuildAsync("dying", "dc3");
        await shared.CopyStop.Task.WaitAsync(MultiDcTestCluster.Patience);
        await Cluster.KillAsync("dc3");
        shared.CopyStop = null;
        await Cluster.RestartAsync("dc3");
        await WaitUntilRingIsWholeAsync();

        await Cluster.WaitAsync(
            "a read tells what to do", () => Cluster.Client.GetAsync("dying", "primary"u8.ToArray(), ReadLevel.Linearizable, Short),
            static read => Assert.IsType<ReadRejected>(read).Detail.Contains("rerun 'multidc keyspace rebuild'", StringComparison.Ordinal),
            static read => $"{read}");
        Assert.Equal(first.Generation, (await Cluster.DescribeAsync("dying")).NextAcceptors?.Generation);

        // The third rebuild replaces the second one, unless that is very quick.
        var second = await Cluster.BeginRebuildAsync("dying", "dc2");
        var third = await Cluster.RebuildWhileCountingAsync("dying");
        await Cluster.WaitForEndAsync("dying", second);
        var rebuilt = await Cluster.DescribeAsync("dying");
        Assert.Equal((third.Generation, null), (rebuilt.AcceptorGeneration, rebuilt.NextAcceptors));
        Assert.Equal("pg1", await flags.GetStringAsync("primary"));
    }

    [Fact]
    public async Task A_backup_has_the_keys_of_a_majority_and_comes_back_under_any_name()
    {
        var (older, flags) = (await Cluster.CreateRegistersAsync("older"), await Cluster.CreateRegistersAsync("saved"));
        await Parallel.ForAsync(
            0, 300, new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (i, stop) => await flags.PutAsync($"key/{i:000}", $"{i}", cancellationToken: stop));
        await flags.DeleteAsync("key/007");
        await Cluster.Client.Keyspace("default").PutAsync("plain", "value");

        // The acceptor of the datacenter that makes the backup misses this key.
        Cluster.Isolate("dc3");
        await flags.PutAsync("late", "yes");
        Cluster.Heal();
        var repository = new BackupRepository(folder.New());
        var created = await repository.CreateAsync(Cluster.ClientIn("dc3"), new() { Keyspaces = ["default", "saved"] });
        Assert.Equal((301, false), ((await repository.VerifyAsync()).Keys, created.Backup.IsExact));
        var saved = (await flags.GetEntryAsync("late"))!.ModifyRevision;

        await flags.PutAsync("key/001", "changed");
        await flags.PutAsync("new", "key");
        await flags.DeleteAsync("late");
        var refused = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(new()));
        Assert.Contains("has keys", refused.Message);
        Assert.Equal(new("saved", "saved", 2, 298, 1, 0), await RestoreAsync(new() { Overwrite = true }));
        Assert.Equal(new("saved", "copy", 300, 0, 0, 0), await RestoreAsync(new() { NewName = "copy" }));

        // Its revisions are smaller than those of the backup, so it is created again.
        await older.PutAsync("new", "key");
        Assert.Equal(new("saved", "older", 300, 0, 0, 0), await RestoreAsync(new() { NewName = "older", Overwrite = true }));
        foreach (var name in (string[])["saved", "copy", "older"])
        {
            var restored = Cluster.Client.Keyspace(name);
            Assert.True((await Cluster.DescribeAsync(name)).HasRegisters);
            Assert.Equal(("1", null), (await restored.GetStringAsync("key/001"), await restored.GetStringAsync("key/007")));
            Assert.Null(await restored.GetStringAsync("new"));
            Assert.True((await restored.GetEntryAsync("late"))!.ModifyRevision.Value > saved.Value, name);
        }

        var alone = await repository.CreateAsync(Cluster.Client, new() { Keyspaces = ["copy"] });
        Assert.Equal(300, alone.Backup.Keys);

        async Task<RestoredKeyspace> RestoreAsync(RestoreOptions options) =>
            (await repository.RestoreAsync(Cluster.Client, options with { Keyspaces = ["saved"] })).Keyspaces.Single();
    }

    // The next test may cut another datacenter off.
    private Task<IReadOnlyList<ReplicaStatus>> WaitUntilRingIsWholeAsync() => Cluster.WaitForReplicasAsync(
        "all replicas but acceptors run",
        static all => all.All(static one => Names.IsAcceptor(one.Replica) || one is { State: "running", Leader: not null }));
}
