using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>A hung disk in real processes. The drill's verdict depends on the machine's speed, so this checks only counts.</summary>
[Trait("Group", "load")]
public sealed class GrayDrillTests(ITestOutputHelper output)
{
    [NamespacesFact]
    public async Task Leaders_leave_a_hung_disk_and_no_acknowledged_put_is_lost()
    {
        await using var local = new LocalDatacenters(output);
        await local.DoAsync("up", "--no-build", "--gray", "--silos", "1", "--shards", "2");
        var report = await local.DrillAsync("gray", "--fault", "hung-disk", "--seconds", "12", "--warm-up", "0");

        var result = Assert.Single(report.GetProperty("results").EnumerateArray());
        Assert.Equal(0, result.GetProperty("leaders").GetProperty("places").GetProperty("dc1").GetInt32());
        Assert.NotEqual(0, result.GetProperty("grains").GetProperty("local").GetProperty("calls").GetInt32());
        Assert.NotEqual(0, result.GetProperty("readBack").GetProperty("checked").GetInt32());
        Assert.Equal(0, result.GetProperty("readBack").GetProperty("lost").GetInt32());
        Assert.DoesNotContain("not linearizable", $"{report.GetProperty("problems")}");
    }
}
