using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Deadlines in real processes over a WAN, through a kill, a pause, a partition, a drain, a split and a long stop.</summary>
[Trait("Tier", "long")]
public sealed class DeadlinesDrillTests(ITestOutputHelper output)
{
    [NamespacesFact]
    public async Task None_of_ten_thousand_deadlines_is_lost_early_or_runs_after_its_cancellation()
    {
        await using var local = new LocalDatacenters(output) { Limit = TimeSpan.FromMinutes(40) };
        await local.DoAsync("up", "--no-build", "--silos", "1");
        GlobalGrainsTests.RequireKept(await local.DrillAsync("deadlines"), faults: 6);
    }
}
