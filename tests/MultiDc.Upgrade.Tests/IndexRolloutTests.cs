using MultiDc.Client;
using MultiDc.Trials.Launching;
using static MultiDc.Upgrade.Tests.StreamBacklog;

namespace MultiDc.Upgrade.Tests;

/// <summary>Indexes beside release 0.5.0. The replicas in dc3 are in PostgreSQL, and the others in RocksDB.</summary>
[Trait("Group", "compatibility")]
public sealed class IndexRolloutTests : IAsyncLifetime
{
    private const int Orders = 3000;

    private readonly ThreeDatacenters system = new();

    [EarlierReleaseFact]
    public async Task An_index_is_built_under_load_while_a_datacenter_is_killed_and_stays_exact_through_a_split_and_restores()
    {
        await system.FoundAsync(Release.Today);
        await RunAsync("status", "--wait", "safe");
        await using var old = Start(await Release.EarlierAsync("0.5.0"), "dc2");
        await ExecuteAsync(old, $"fill {Orders}");
        await ExecuteAsync(old, $"load {Orders}");

        // One silo reads from each kind of store.
        await using var first = Start(Release.Today, "dc2");
        await using var second = Start(Release.Today, "dc3");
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
        await client.DeleteRangeAsync("default", KeyInterval.OfPrefix("shop/index/by-total.1/e/00"));
        Assert.Equal("", await ExecuteAsync(second, "find ada"));
        await RunAsync("backup", "restore", backup, "--keyspace", "default", "--missing-only", "--prefix", "shop/");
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

        await RunAsync("backup", "restore", backup, "--keyspace", "default", "--overwrite");
        Assert.Equal("1", await ExecuteAsync(second, "find ada"));
        await RequireExactAsync();
        await TwoPrograms.FinishAsync(old, first, second);
        await system.DeleteAsync();

        async Task RequireExactAsync()
        {
            Assert.Equal($"{Orders}", await ExecuteAsync(first, "compare"));
            Assert.Equal($"{Orders}", await ExecuteAsync(second, "compare"));
        }
    }

    [EarlierReleaseFact]
    public async Task Writes_continue_beside_a_store_of_0_5_0_and_the_index_is_built_after_its_upgrade()
    {
        var earlier = await Release.EarlierAsync("0.5.0");
        await system.FoundAsync(earlier);
        await RunAsync("status", "--wait", "safe");
        await using var application = Start(Release.Today, "dc1");
        await ExecuteAsync(application, "fill 100");
        await system.ReplaceAsync("dc2", Release.Today);
        await system.ReplaceAsync("dc3", Release.Today);
        await ExecuteAsync(application, "fill 200");
        var keyspace = (await system.ClientAsync("dc2")).Keyspace("default");
        await Until.SeenAsync(
            () => keyspace.GetStringAsync("shop/index/workers/by-total.1"),
            static worker => worker?.Contains("runs a release without indexes", StringComparison.Ordinal) == true);

        // The system is not safe if this silo has a log entry that it cannot read.
        await system.ReplaceAsync("dc1", earlier);
        await RunAsync("status", "--wait", "safe");
        await system.ReplaceAsync("dc1", Release.Today);
        await ExecuteAsync(application, "wait");
        Assert.Equal("200", await ExecuteAsync(application, "compare"));
        await TwoPrograms.FinishAsync(application);
        await system.DeleteAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await system.DisposeAsync();

    private static async Task RequireWritesAsync(params RunningProcess[] silos)
    {
        foreach (var silo in silos)
        {
            var before = int.Parse(await ExecuteAsync(silo, "written"));
            await Until.SeenAsync(() => ExecuteAsync(silo, "written"), written => int.Parse(written) > before + 200);
        }
    }

    private async Task RunAsync(params string[] command) => (await system.RunAsync(Release.Today, "dc2", command)).EnsureSuccess();

    private RunningProcess Start(Release release, string datacenter) =>
        release.Program("orders", system.ClientConfigurationOf(datacenter), $"{LoopbackPorts.Find(1)[0]}").Start();
}
