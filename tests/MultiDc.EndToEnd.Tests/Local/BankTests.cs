using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Transactions with real processes, while a datacenter and a process of clients are killed.</summary>
[Collection(SmallSystemTests.Name)]
[Trait("Group", "scenarios")]
public sealed class BankTests(SmallSystem system, ITestOutputHelper output)
{
    [Fact]
    public async Task Histories_sums_and_backups_are_right_and_no_key_stays_held()
    {
        var report = await (await system.UseAsync(output)).DrillAsync("bank", "--seconds", "3");
        Assert.Empty(report.GetProperty("problems").EnumerateArray());
        Assert.Equal((1, 1), (report.GetProperty("faults").GetArrayLength(), report.GetProperty("killedProcesses").GetInt32()));
        Assert.False(report.TryGetProperty("weakness", out var weakness), $"{weakness}".Replace(": ", ":\n", StringComparison.Ordinal));
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
    }
}
