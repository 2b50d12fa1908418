using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>
/// This needs a new system. The drill's restarts must raise the version of the emptied membership table above the one that the silos know,
/// and each earlier restart raises that one.
/// </summary>
[Trait("Group", "operations")]
public sealed class ForgetfulRedisTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Silos_live_on_when_another_one_restarts_after_their_Redis_came_back_empty()
    {
        await using var local = new LocalDatacenters(output);

        // On a busy machine silos would be declared dead for late answers.
        await local.DoAsync(
            "up", "--no-build", "--loopback", "--shards", "2", "--set", "Silo:MissedProbes=10", "--set", "Silo:ProbeTimeout=00:00:05");
        var before = Silos(await local.StatusAsync());

        var report = await local.DrillAsync("redis-loss", "--forget", "--seconds", "1", "--workers", "1", "--brief");
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
        Assert.Empty(report.GetProperty("restarted").EnumerateArray());

        // One was restarted on purpose; all others are the processes that they were.
        Assert.Single(before.Except(Silos(await local.StatusAsync())));
    }

    private static string[] Silos(JsonElement status) => [.. status.GetProperty("datacenters").EnumerateArray()
        .SelectMany(static datacenter => datacenter.GetProperty("silos").EnumerateArray())
        .Select(static silo => $"{silo.GetProperty("name")} {silo.GetProperty("pid")}")];
}
