using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Backups;
using MultiDc.Server.Control;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using static MultiDc.Host.Tests.Splits.SplitSteps;

namespace MultiDc.Host.Tests.Splits;

/// <summary>Other features at exact steps of a split. The test drives it, in one silo with a real store.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class SplitStepTests(SplitStepTests.Undriven system) : IClassFixture<SplitStepTests.Undriven>
{
    private IMultiDcClient Client => system.Cluster.Client;

    [Fact]
    public async Task A_salvage_at_each_step_and_restores_to_times_before_and_after_give_the_right_keys_and_the_parents_are_erased()
    {
        await Client.FillAsync("default", 40);
        var (first, before) = (await Client.RowsAsync("default"), await UntilPointAsync());
        var (rows, copies) = (first, new List<(string Store, string[] Rows)>());
        await DriveAsync("default", async (step, shard) =>
        {
            if (step is SplitStep.Import or SplitStep.Seal && shard == 0)
            {
                await Client.FillAsync("default", 20, $"{step}");
                await Client.DeleteAsync("default", $"row/003{(int)step}");
                rows = await Client.RowsAsync("default");
            }

            copies.AddRange(shard < 2 ? [(system.CopyStore(), rows)] : []);
        });
        await Client.FillAsync("default", 10, "last");
        copies.Add((system.CopyStore(), rows = await Client.RowsAsync("default")));
        await Assert.AllAsync(copies, async copy => Assert.Equal(copy.Rows, await SalvageAsync(copy.Store)));
        await Client.RunAsync($"store verify {copies[^1].Store}");

        await UntilPointAsync();
        var restore = $"backup restore {system.Address} -k default {string.Join(' ', system.Server.Options)}";
        await Client.RunAsync($"{restore} --as latest");
        Assert.Equal(rows, await Client.RowsAsync("latest"));
        await Client.RunAsync("keyspace create latest --shards 2");
        await Client.RunAsync($"{restore} --at {before:O} --overwrite");
        Assert.Equal(first, await Client.RowsAsync("default"));

        var split = await Client.UntilAsync("default", static one => one.ShardCount == 4);
        Assert.True(await HasParentRowsAsync());
        await system.Calls.ChangeRingAsync(ring => ring.WithSplitEnded(split));
        await UntilAsync("erased parents", async () => !await HasParentRowsAsync());

        async Task<bool> HasParentRowsAsync() => (await Client.RunAsync($"store export {system.CopyStore()} --state")).Split('\n')
            .Any(static line => line.Contains("\"default/", StringComparison.Ordinal) && line.Contains("row/", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cancellation_of_sealed_shards_leaves_all_as_it_was_and_a_load_goes_through_the_next_split()
    {
        await Client.RunAsync("keyspace create undone --shards 2");
        await Client.FillAsync("undone", 40);
        var (before, rows) = (await Client.UntilAsync("undone", static _ => true), await Client.RowsAsync("undone"));
        await DriveAsync("undone", async (step, shard) =>
        {
            if ((step, shard) == (SplitStep.Seal, 1))
            {
                var refusal = await Client.RunAsync("keyspace split default --shards 8 --yes", ExitCode.Rejected);
                Assert.Contains("one split runs at a time", refusal, StringComparison.Ordinal);
                Assert.Null((await Client.CancelSplitAsync("undone")).Failure);
            }
        });
        Assert.Equal(before, await Client.UntilAsync("undone", static one => one.Split is null));
        Assert.Equal(rows, await Client.RowsAsync("undone"));

        // The load begins with the old shards, and finds them sealed.
        rows = [.. Enumerable.Range(0, 3000).Select(static number => $"row/{number:0000}=loaded")];
        var file = system.Folder.File("rows.csv", string.Join('\n', rows.Prepend("key,value")).Replace('=', ','));
        Task? loading = null;
        await DriveAsync("undone", (step, shard) => (step, shard) != (SplitStep.Seal, 1) ? Task.CompletedTask
            : Task.WhenAny(loading = Client.RunAsync($"load {file} -k undone --key key --value value"), Task.Delay(700)));
        await loading!;
        Assert.Equal(rows, await Client.RowsAsync("undone"));
        Assert.Contains("too late", await Client.RunAsync("keyspace split undone --cancel", ExitCode.Rejected), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_that_meets_the_switch_starts_over_in_the_children()
    {
        await Client.RunAsync("keyspace create pictured --shards 2");
        await Client.FillAsync("pictured", 40);
        Task<KeyspaceSnapshot>? reading = null;
        await DriveAsync("pictured", (step, shard) =>
        {
            // One parent is retired by now. Until then, the parents serve a snapshot by themselves.
            if ((step, shard) == (SplitStep.Retire, 1))
            {
                reading = Client.Keyspace("pictured").WithTimeout(Patience).ReadSnapshotAsync("");
            }

            return Task.CompletedTask;
        });

        var snapshot = await reading!;
        var keys = await Client.ScanAsync("pictured", "", Patience).Select(static entry => entry.KeyText()).ToArrayAsync();
        Assert.NotEmpty(keys);
        Assert.Equal(keys, snapshot.Entries.Select(static entry => entry.KeyText()));
        Assert.True(snapshot.Token.ShardCount > 2, $"{snapshot.Token} belongs to the parents");
        await Client.RunAsync("keyspace drop pictured --now --yes");
    }

    [Fact]
    public async Task A_cut_and_twenty_thousand_callers_that_come_in_the_pause_meet_only_the_usual_bound()
    {
        await Client.RunAsync("keyspace create crowded --shards 2 --transactions on");
        Task<WriteResult[]>? filling = null;
        Task<KeyspaceCut>? cutting = null;
        await DriveAsync("crowded", (step, shard) =>
        {
            if ((step, shard) == (SplitStep.Retire, 0))
            {
                cutting = Client.FindCutAsync(["crowded"], Patience);
                filling = Task.WhenAll(Enumerable.Range(0, 20_000).Select(key => Client.PutAsync("crowded", $"row/{key}", "", Patience)));
            }

            return Task.CompletedTask;
        });
        var served = Array.FindAll(await filling!, static one => one is not Rejected { Reason: RejectionReason.Overloaded });
        Assert.InRange(served.Length, 1000, 20_000);
        Assert.DoesNotContain(served, static one => one is not Applied);
        Assert.Equal(served.Length, (await Client.RowsAsync("crowded")).Length);
        Assert.Null((await cutting!).Rejection);
        await Client.RunAsync("keyspace drop crowded --now --yes");
    }

    [Theory]
    [InlineData("Seal")]
    [InlineData("Retire")]
    [InlineData("Open")]
    public async Task A_keyspace_that_is_dropped_during_its_split_comes_back_with_its_keys(string droppedAt)
    {
        var name = $"gone-{(int)Enum.Parse<SplitStep>(droppedAt)}";
        await Client.RunAsync($"keyspace create {name} --shards 2");
        await Client.FillAsync(name, 40);
        var rows = await Client.RowsAsync(name);
        await DriveAsync(name, async (step, shard) =>
        {
            if ($"{step}" == droppedAt && shard == 1)
            {
                await Client.RunAsync($"keyspace drop {name} --yes");
                await Client.RunAsync($"keyspace restore {name}");
            }
        });
        Assert.Equal(rows, await Client.RowsAsync(name));
        await Client.FillAsync(name, 40);
    }

    private Task DriveAsync(string name, Func<SplitStep, int, Task> beforeFirst) =>
        SteppedSplit.DriveAsync(system.Cluster, name, beforeFirst);

    private async Task<DateTimeOffset> UntilPointAsync()
    {
        var from = DateTimeOffset.UtcNow;
        await Client.PutAsync("default", "moment", $"{from:O}");
        using var bucket = system.Server.Open(system.Address);
        await UntilAsync("a point", async () => Directory.Exists(Path.Combine(new Uri(system.Address).LocalPath, "chains"))
            && await bucket.ListLogsAsync("default", default) is [.., { Points: [.., var last] }] && last.At > from);
        return DateTimeOffset.UtcNow;
    }

    private async Task<string[]> SalvageAsync(string store)
    {
        using var run = new BackupRun(Client);
        await Client.RunAsync($"store salvage {store} --out {store}.salvage");
        await run.DoAsync("assemble", $"{store}.salvage", "--incomplete");
        return
        [
            .. run.Newest.Keyspaces.Single(static one => one.Settings.Name == "default").Parts.SelectMany(part => run.Folder.Read(part))
                .Select(static entry => $"{Encoding.UTF8.GetString(entry.Key.Span)}={Encoding.UTF8.GetString(entry.Value!.Value.Span)}")
                .Where(static row => row.StartsWith("row/", StringComparison.Ordinal)),
        ];
    }

    /// <summary>A silo that backs up, and drives no split.</summary>
    public sealed class Undriven : IAsyncLifetime
    {
        public MultiDcTestCluster Cluster { get; private set; } = null!;

        internal TemporaryFolder Folder { get; } = new();

        internal BucketServer Server { get; } = new("folder");

        internal string Address => Server.AddressOf("shop");

        internal RoutedSplitCalls Calls => Cluster.Silos[0].Services.GetRequiredService<RoutedSplitCalls>();

        public async Task InitializeAsync()
        {
            await Server.StartAsync();
            Cluster = await MultiDcTestCluster.StartAsync(new()
            {
                Datacenters = ["dc1"], ShardCount = 2,
                OpenStore = async _ => await RocksDbReplicaStore.OpenAsync(new() { Folder = Folder.File("store"), ClusterId = "multidc" }),
                ConfigureSilo = static silo => SteppedSplit.RemoveKeeper(silo.Services.AddMultiDcBackups()),
                ConfigureSiloOptions = options =>
                {
                    (options.Backup.To, options.Backup.PointEvery) = (Address, "200ms");
                    options.Backup.KeyFiles.Add(Server.KeyFile);
                },
            });
        }

        public async Task DisposeAsync()
        {
            await Cluster.DisposeAsync();
            await Server.DisposeAsync();
            Folder.Dispose();
        }

        // So few rows are all in the write-ahead log. A copy of it is what a crash leaves, if the store's mark is not newer.
        internal string CopyStore()
        {
            var copy = Directory.CreateDirectory(Folder.File($"{Guid.NewGuid():N}")).FullName;
            foreach (var file in new DirectoryInfo(Folder.File("store")).GetFiles().OrderBy(static one => one.Extension == ".log"))
            {
                File.WriteAllBytes(Path.Combine(copy, file.Name), file.Length == 0 ? [] : File.ReadAllBytes(file.FullName));
            }

            return copy;
        }
    }
}
