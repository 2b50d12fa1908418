using System.Text.Json;

namespace MultiDc.Host.Tests.Outages;

/// <summary>Keyspaces that begin while a datacenter is down, and after it was replaced.</summary>
[Trait("Tier", "system")]
[Trait("Group", "outages")]
public sealed class OutageTests
{
    private const int Keys = 2_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_begins_during_an_outage_survives_the_next_one_and_a_replacement(bool usesPostgres)
    {
        await using var system = new OutageSystem(usesPostgres);
        await system.FoundAsync();
        var rows = string.Concat(Enumerable.Range(0, Keys).Select(static i => $"key-{i:D4},value-{i}\n"));
        await system.RunAsync("keyspace", "create", "orders", "--shards", "2", "--leaders", "dc2");
        await system.RunAsync("load", system.File("rows.csv", $"key,value\n{rows}"), "-k", "orders", "--key", "key", "--value", "value");
        await system.RunAsync("backup", "create", system.BackupFolder, "-k", "orders");
        var exported = (await system.RunAsync("scan", "", "-k", "orders")).Out;
        Assert.Equal(Keys, exported.Count(static letter => letter == '\n'));

        await system.KillAsync("dc3");
        await BeginDuringOutageAsync(system);

        await system.StartAsync("dc3");
        await system.RunUntilDoneAsync("status", "--wait", "safe");
        await system.KillAsync("dc1");
        Assert.Equal(exported, (await system.RunAsync("scan", "", "-k", "orders")).Out);
        Assert.Equal(exported, (await system.RunAsync("scan", "", "-k", "copy")).Out);
        Assert.Equal("early\n", (await system.RunAsync("get", "key", "-k", "fresh")).Out);
        Assert.Equal("early\n", (await system.RunAsync("get", "key", "-k", "flags")).Out);
        await WriteToAsync(system, "fresh", "flags", "orders", "copy");

        await ReplaceAsync(system);
        await system.KillAsync("dc2");
        Assert.Equal(exported, (await system.RunAsync("scan", "", "-k", "copy2")).Out);
        await WriteToAsync(system, "after", "flags2", "copy2");
    }

    private static async Task BeginDuringOutageAsync(OutageSystem system)
    {
        Assert.Contains("no answer from dc3", (await system.RunAsync("keyspace", "create", "fresh", "--shards", "2")).Error);
        await system.RunAsync("put", "key", "early", "-k", "fresh");
        await system.RunAsync("keyspace", "create", "flags", "--registers");
        await system.RunAsync("put", "key", "early", "-k", "flags");
        var restored = await system.RunAsync("backup", "restore", system.BackupFolder, "-k", "orders", "--as", "copy");
        Assert.Contains("will catch up", restored.Error);
        var split = await system.RunAsync("keyspace", "split", "orders", "--shards", "4", "--yes");
        Assert.Contains("dc3: the free disk space there was not checked", split.Error);
        await RequireDatacentersAsync(system, "dc1 dc2 dc3", "fresh", "flags", "copy", "orders");
    }

    private static async Task ReplaceAsync(OutageSystem system)
    {
        await system.StartAsync(OutageSystem.Newcomer);
        await system.RunUntilDoneAsync("datacenter", "add", "dc4", "--gateway", system.GatewayOf("dc4"));
        await system.RunUntilDoneAsync("keyspace", "rebuild", "flags", "--datacenters", "dc2,dc3,dc4");
        await system.RunUntilDoneAsync("datacenter", "replace", "dc1", "dc4");

        await system.RunAsync("keyspace", "create", "after", "--shards", "2", "--survives", "datacenter");
        await system.RunAsync("keyspace", "create", "flags2", "--registers");
        var restored = await system.RunAsync("backup", "restore", system.BackupFolder, "-k", "orders", "--as", "copy2");
        Assert.Contains("dc1 has been replaced", restored.Error);
        await RequireDatacentersAsync(system, "dc2 dc3 dc4", "after", "flags2", "copy2");
        var named = await system.TryAsync("keyspace", "create", "named", "--replicas", "dc1=1,dc2=1,dc3=1");
        Assert.Equal((3, true), (named.ExitCode, named.Error.Contains("dc1 was replaced by dc4")));

        await system.RunUntilAsync(static listed => !listed.Out.Contains("dc1"), "keyspace", "list");
        await system.RunUntilAsync(static shown => shown.ExitCode == 0 && !shown.Out.Contains("dc1"), "keyspace", "show", "multidc.ring");
    }

    private static async Task WriteToAsync(OutageSystem system, params string[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            await system.RunAsync("put", "late", keyspace, "-k", keyspace);
            Assert.Equal($"{keyspace}\n", (await system.RunAsync("get", "late", "-k", keyspace)).Out);
        }
    }

    private static async Task RequireDatacentersAsync(OutageSystem system, string expected, params string[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            using var shown = JsonDocument.Parse((await system.RunUntilDoneAsync("keyspace", "show", keyspace, "--json")).Out);
            Assert.Equal(expected, string.Join(' ', shown.RootElement.GetProperty("datacenters").EnumerateArray()));
        }
    }
}
