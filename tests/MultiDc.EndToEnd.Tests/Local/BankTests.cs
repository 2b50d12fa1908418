using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>Transactions with real processes, while a datacenter and a process of clients are killed.</summary>
[Collection(SmallSystemTests.Name)]
public sealed class BankTests(SmallSystem system, ITestOutputHelper output)
{
    [Fact]
    public async Task Histories_sums_and_backups_are_right_and_no_key_stays_held()
    {
        // On a busy machine a trial can prove nothing, for example if no backup gets through. A violation is never tried again.
        for (var trial = 1; ; trial++)
        {
            var drill = await (await system.UseAsync(output)).DrillAsync("bank", "--seconds", "3", "--json");
            var report = JsonSerializer.Deserialize<JsonElement>(drill.Output.Split('\n').Single(static line => line.StartsWith('{')));
            Assert.Empty(report.GetProperty("problems").EnumerateArray());
            Assert.Equal((1, 1), (report.GetProperty("faults").GetArrayLength(), report.GetProperty("killedProcesses").GetInt32()));
            if (drill.ExitCode == 0)
            {
                return;
            }

            Assert.True(trial < 2, drill.Output);
        }
    }
}
