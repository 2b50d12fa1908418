using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Three clusters in real processes, through a kill, a pause and a drain.</summary>
[Collection(SmallSystemTests.Name)]
[Trait("Group", "scenarios")]
public sealed class GlobalGrainsTests(SmallSystem system, ITestOutputHelper output)
{
    [Fact]
    public async Task Counters_in_memory_a_bank_and_journals_stay_right() =>
        RequireKept(await (await system.UseAsync(output)).DrillAsync("grains", "--brief"), faults: 3);

    [Fact]
    public async Task With_two_silos_per_cluster_all_grains_answer_again_after_one_is_killed_and_one_is_frozen() =>
        RequireKept(await (await system.UseAsync(output)).DrillAsync("grains", "--brief", "--silos", "2", "--only-silos"), faults: 2);

    internal static void RequireKept(JsonElement report, int faults) =>
        Assert.True(report.GetProperty("kept").GetBoolean() && report.GetProperty("faults").GetArrayLength() == faults, $"{report}");
}

/// <summary>The same over a WAN, which can be cut too.</summary>
[Trait("Tier", "long")]
public sealed class GlobalGrainsWanTests(ITestOutputHelper output)
{
    [NamespacesFact]
    public async Task Each_datacenter_meets_each_fault_and_the_drill_fails_without_global_grains()
    {
        await using var local = new LocalDatacenters(output);
        await local.DoAsync("up", "--no-build", "--silos", "1");
        var plain = await local.DrillAsync("grains", "--without-global-grains");
        Assert.Contains("not linearizable", $"{plain.GetProperty("problems")}");
        GlobalGrainsTests.RequireKept(await local.DrillAsync("grains", "--rounds", "3", "--switch"), faults: 13);
        GlobalGrainsTests.RequireKept(await local.DrillAsync("grains", "--brief", "--silos", "2"), faults: 6);
    }
}
