using System.Text.Json;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Three datacenters as an operator has them on one machine: silos, Redis, the sample web app, and a WAN.</summary>
[Trait("Group", "operations")]
public sealed class LocalTests(FullSystem system, ITestOutputHelper output) : IClassFixture<FullSystem>
{
    private const string Patience = "60";

    [Fact]
    public async Task A_shop_goes_by_another_datacenter_when_its_own_is_killed_and_returns_and_carts_are_intact()
    {
        var local = await system.UseAsync(output);
        var processes = ShopProcesses(await local.StatusAsync());

        // A datacenter stays down until both shops have taken changes without it, and a second longer.
        var report = await local.DrillAsync("shop", "--rounds", "2", "--seconds", "1", "--customers", "2", "--brief");
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
        Assert.Empty(report.GetProperty("violations").EnumerateArray());
        Assert.True(report.GetProperty("acknowledged").GetInt32() > 0);

        // Each datacenter with a shop was killed once: that shop left it and returned, and is still the process that it was.
        var faults = report.GetProperty("faults").EnumerateArray().ToArray();
        Assert.Equal(2, faults.Length);
        foreach (var (fault, own) in faults.Zip(["dc1", "dc2"]))
        {
            var shop = fault.GetProperty("shops").EnumerateArray().Single(each => each.GetProperty("shop").GetString() == own);
            Assert.Equal(JsonValueKind.Number, shop.GetProperty("leftAfterSeconds").ValueKind);
            Assert.Equal(JsonValueKind.Number, shop.GetProperty("returnedAfterSeconds").ValueKind);
        }

        Assert.Equal(2, processes.Length);
        Assert.Equal(processes, ShopProcesses(await local.StatusAsync()));
    }

    [NamespacesFact]
    public async Task A_datacenter_is_cut_off_and_the_others_go_on_and_a_silo_that_starts_without_its_Redis_waits_for_it()
    {
        var local = await system.UseAsync(output);
        Assert.Contains("applied", await local.DoAsync("multidc", "dc1", "put", "greeting", "hello", "--timeout", Patience), StringComparison.Ordinal);

        await local.DoAsync("cut", "dc1");
        Assert.Contains("applied", await local.DoAsync("multidc", "dc2", "put", "greeting", "still here", "--timeout", Patience), StringComparison.Ordinal);
        Assert.Equal("still here\n", await local.DoAsync("multidc", "dc3", "get", "greeting", "--timeout", Patience));
        Assert.Equal(5, (await local.TryAsync("multidc", "dc1", "get", "greeting", "--timeout", "3")).ExitCode);

        await local.DoAsync("heal", "dc1");
        Assert.Equal("still here\n", await local.DoAsync("multidc", "dc1", "get", "greeting", "--timeout", Patience));

        await local.DoAsync("kill-redis", "dc1");
        await local.DoAsync("kill", "dc1-a");
        var log = Path.Combine(local.Folder, "dc1-a", "silo.log");
        var earlier = (await File.ReadAllTextAsync(log)).Length;
        await local.DoAsync("start", "dc1-a", "--no-wait");
        const string Waiting = "waiting for Redis at 10.77.1.1:11079 (Silo:Redis), which does not answer";
        await Poll.UntilAsync(
            Waiting, async () => (await File.ReadAllTextAsync(log))[earlier..],
            static text => text.Contains(Waiting, StringComparison.Ordinal), static text => text, TimeSpan.FromMinutes(2));

        Assert.Contains("applied", await local.DoAsync("multidc", "dc1", "put", "greeting", "again", "--timeout", Patience), StringComparison.Ordinal);
        await local.DoAsync("kill", "dc1-a");
        await local.DoAsync("start-redis", "dc1");
        await local.DoAsync("start", "dc1-a");
        Assert.Equal("again\n", await local.DoAsync("multidc", "dc1", "get", "greeting", "--timeout", Patience));
    }

    private static int[] ShopProcesses(JsonElement status) => [.. status.GetProperty("datacenters").EnumerateArray()
        .Select(static datacenter => datacenter.GetProperty("shop")).Where(static shop => shop.ValueKind == JsonValueKind.Object)
        .Select(static shop => shop.GetProperty("pid").GetInt32())];
}
