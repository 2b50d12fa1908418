using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>
/// The drills with follower commits, where dc3 confirms a write long before the leader knows that it is committed. On an even network,
/// the leader learns of a commit before a read can finish, which hides mistakes.
/// </summary>
[Trait("Tier", "long")]
public sealed class UnevenNetworkTests(ITestOutputHelper output)
{
    private static readonly string Bank = Repository.PathOf("tests", "MultiDc.Bank", "bin", "Release", "net11.0", "multidc-bank");

    [NamespacesFact]
    public Task Keys_grains_streams_and_the_bank_stay_right() => DrillAsync(Bank);

    [NamespacesFact]
    public async Task They_stay_right_beside_silos_of_the_previous_release()
    {
        var prepared = await new TestProcess("bash", Repository.PathOf("tests/MultiDc.Upgrade.Tests/prepare.sh"), "previous").RunAsync();
        var previous = prepared.EnsureSuccess().Output.TrimEnd('\n');

        // The third argument is the cluster. The application's previous silo is in dc2, so that cached reads still cross the slow link.
        using var folder = new TemporaryFolder();
        var mixed = folder.File("mixed-bank");
        await File.WriteAllTextAsync(
            mixed, $"#!/bin/sh\n[ \"$3\" != dc2 ] || exec '{previous}/bank/multidc-bank' \"$@\"\nexec '{Bank}' \"$@\"\n");
        (await new TestProcess("chmod", "+x", mixed).RunAsync()).EnsureSuccess();
        await DrillAsync(mixed, "--program", $"dc3={previous}/silo/multidc");
    }

    private async Task DrillAsync(string application, params string[] upOptions)
    {
        await using var local = new LocalDatacenters(output) { Limit = TimeSpan.FromMinutes(20) };
        await local.DoAsync(["up", "--no-build", "--silos", "1", "--uneven", .. upOptions]);
        await local.DoAsync("multidc", "dc1", "keyspace", "alter", "default", "--follower-commits", "on", "--timeout", "120");

        // Of these drills, this one reads most often right after a write, so it is the one that finds known bug 120a.
        var keys = await local.DrillAsync("partition", "--rounds", "1");
        Assert.True(keys.GetProperty("kept").GetBoolean(), $"{keys}");

        var grains = await local.DrillAsync("grains", "--brief", "--switch", "--program", application);
        GlobalGrainsTests.RequireKept(grains, faults: 5);
        Assert.True(grains.GetProperty("cacheHits").GetInt32() > 0, $"{grains}");
        GlobalGrainsTests.RequireKept(await local.DrillAsync("streams", "--brief", "--program", application), faults: 5);
        GlobalGrainsTests.RequireKept(await local.DrillAsync("bank"), faults: 2);
    }
}
