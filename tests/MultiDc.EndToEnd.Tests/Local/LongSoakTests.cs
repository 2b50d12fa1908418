using MultiDc.Trials.Drills.Soak;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>The whole soak. Its samples, plot, report and the silos' logs stay in the folder "soak" of the test results.</summary>
[Trait("Tier", "long")]
public sealed class LongSoakTests(ITestOutputHelper output)
{
    [NamespacesFact]
    public async Task Ninety_minutes_change_nothing()
    {
        var results = Environment.GetEnvironmentVariable("TEST_RESULTS") ?? Repository.PathOf("tests", "TestResults");
        var folder = Directory.CreateDirectory(Path.Combine(results, "soak")).FullName;
        await using var system = new SoakSystem(new(output) { Limit = TimeSpan.FromHours(2) });
        var local = system.Local;
        await system.StartAsync("--set", SoakDrill.SmallCache);
        try
        {
            var report = await local.DrillAsync("soak", "--minutes", "90", "--output", folder);
            await File.WriteAllTextAsync(Path.Combine(folder, "report.json"), $"{report}");
            Assert.Empty(report.GetProperty("problems").EnumerateArray());
            Assert.True(report.GetProperty("kept").GetBoolean() && report.GetProperty("growthJudged").GetBoolean(), $"{report}");
            SoakSystem.AssertClockSteps(report);
            await system.AssertBackupAsync();
        }
        finally
        {
            foreach (var silo in new[] { "dc1-a", "dc2-a", "dc3-a" })
            {
                File.Copy(Path.Combine(local.Folder, silo, "silo.log"), Path.Combine(folder, $"{silo}.log"), overwrite: true);
            }
        }
    }
}
