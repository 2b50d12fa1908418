using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Streams over three clusters in real processes, through a kill, a pause, a drain and a split.</summary>
[Collection(SmallSystemTests.Name)]
[Trait("Group", "load")]
public sealed class StreamsDrillTests(SmallSystem system, ITestOutputHelper output)
{
    [Fact]
    public async Task Acknowledged_events_arrive_in_order_and_a_chain_counts_each_once()
    {
        var local = await system.UseAsync(output);
        GlobalGrainsTests.RequireKept(await local.DrillAsync("streams", "--brief", "--waiting-streams", "10"), faults: 4);
    }
}

/// <summary>The same over a WAN, which adds a partition.</summary>
[Trait("Tier", "long")]
public sealed class StreamsDrillWanTests(ITestOutputHelper output)
{
    [NamespacesFact]
    public async Task Streams_survive_every_fault_and_the_drill_fails_without_the_token_check()
    {
        await using var local = new LocalDatacenters(output) { Limit = TimeSpan.FromMinutes(20) };
        await local.DoAsync("up", "--no-build", "--silos", "1");
        GlobalGrainsTests.RequireKept(await local.DrillAsync("streams", "--brief", "--waiting-streams", "10"), faults: 5);
        var broken = await local.DrillAsync("streams", "--brief", "--only-kill", "--without-token-check");
        Assert.Contains("more than once", $"{broken.GetProperty("problems")}");
    }
}
