using MultiDc.Client;
using MultiDc.Trials.Launching;
using static MultiDc.Upgrade.Tests.StreamBacklog;

namespace MultiDc.Upgrade.Tests;

/// <summary>
/// A new version of an application adds indexes, while the old version, on the previous release, keeps writing. The replicas in dc3 are
/// in PostgreSQL, and the others in RocksDB.
/// </summary>
[Trait("Group", "compatibility")]
public sealed class IndexRolloutTests : IAsyncLifetime
{
    private const int Orders = 3000;

    private readonly ThreeDatacenters system = new();
    private readonly List<RunningProcess> indexed = [];

    [EarlierReleaseFact]
    public async Task An_index_is_built_under_load_while_a_datacenter_is_killed_and_stays_exact_through_a_split_and_restores()
    {
        await system.FoundAsync(Release.Today);
        await RunAsync("status", "--wait", "safe");
        await using var old = Start(await Release.PreviousAsync(), "dc2", "plain");
        await ExecuteAsync(old, $"fill {Orders}");
        await ExecuteAsync(old, $"load {Orders}");

        // One silo reads from each kind of store.
        var (first, second) = (StartIndexed("dc2"), StartIndexed("dc3"));
        var client = await system.ClientAsync("dc2");
        await Until.SeenAsync(() => client.Keyspace("default").CountAsync("shop/index/workers/"), static workers => workers > 0);
        await system.KillAsync("dc1");
        await ExecuteAsync(first, $"load {Orders}");
        await ExecuteAsync(second, "wait");
        await RequireWritesAsync(old, first);
        await ExecuteAsync(old, "rest");
        await ExecuteAsync(first, "rest");
        await RequireExactAsync();

        await ExecuteAsync(old, "set 1 ada");
        Assert.Equal("1", await ExecuteAsync(second, "find ada"));

        var backup = system.File("backup");
        await RunAsync("backup", "create", backup, "-k", "default");
        await client.Keyspace("default").DeleteAsync("shop/state/{order/1}/order");
        var byTotal = (await client.Keyspace("default").ScanAsync("shop/index/by-total.1.").FirstAsync()).KeyText().Split('/')[2];
        await client.DeleteRangeAsync("default", KeyInterval.OfPrefix($"shop/index/{byTotal}/e/00"));
        Assert.Equal("", await ExecuteAsync(second, "find ada"));
        await RestoreAsync("--missing-only", "--prefix", "shop/");
        Assert.Equal("1", await ExecuteAsync(second, "find ada"));
        await RequireExactAsync();

        await system.StartAsync("dc1", Release.Today);
        await RunAsync("status", "--wait", "safe");
        await ExecuteAsync(old, $"load {Orders}");
        await RunAsync("keyspace", "split", "default", "--shards", "8", "--yes");
        await RequireWritesAsync(old);
        await ExecuteAsync(old, "rest");
        await ExecuteAsync(old, "set 1 bob");
        Assert.Equal("1", await ExecuteAsync(second, "find bob"));
        await RequireExactAsync();

        await RestoreAsync("--overwrite");
        Assert.Equal("1", await ExecuteAsync(second, "find ada"));
        await RequireExactAsync();
        await TwoPrograms.FinishAsync(old, first, second);
        await system.DeleteAsync();

        // Their grains are not global, so a restore refuses to run beside them.
        async Task RestoreAsync(params string[] options)
        {
            await TwoPrograms.FinishAsync(first, second);
            await RunAsync(["backup", "restore", backup, "--keyspace", "default", .. options]);
            (first, second) = (StartIndexed("dc2"), StartIndexed("dc3"));
            await ExecuteAsync(second, "wait");
        }

        async Task RequireExactAsync()
        {
            Assert.Equal($"{Orders}", await ExecuteAsync(first, "compare"));
            Assert.Equal($"{Orders}", await ExecuteAsync(second, "compare"));
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var silo in indexed)
        {
            await silo.DisposeAsync();
        }

        await system.DisposeAsync();
    }

    private static async Task RequireWritesAsync(params RunningProcess[] silos)
    {
        foreach (var silo in silos)
        {
            var before = int.Parse(await ExecuteAsync(silo, "written"));
            await Until.SeenAsync(() => ExecuteAsync(silo, "written"), written => int.Parse(written) > before + 200);
        }
    }

    private async Task RunAsync(params string[] command) => (await system.RunAsync(Release.Today, "dc2", command)).EnsureSuccess();

    private RunningProcess StartIndexed(string datacenter)
    {
        indexed.Add(Start(Release.Today, datacenter, "indexed"));
        return indexed[^1];
    }

    private RunningProcess Start(Release release, string datacenter, string version) =>
        release.Program("orders", system.ClientConfigurationOf(datacenter), $"{LoopbackPorts.Find(1)[0]}", version).Start();
}
