using MultiDc.Trials.Drills.Soak;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>One round of the soak, with real processes.</summary>
[Trait("Group", "load")]
public sealed class SoakTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_brief_soak_is_clean_samples_everything_and_does_not_judge_growth()
    {
        using var folder = new TemporaryFolder();
        await using var system = new SoakSystem(new(output));
        await system.StartAsync("--loopback", "--set", "MultiDc:Backup:PointEvery=1s");
        var report = await system.Local.DrillAsync("soak", "--brief", "--seconds", "1", "--output", folder.Path);
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
        Assert.False(report.GetProperty("growthJudged").GetBoolean());

        // A kill, two clock steps, and the restarts during and after the first step.
        Assert.Equal((5, 7), (report.GetProperty("faults").GetArrayLength(), report.GetProperty("work").GetArrayLength()));
        Assert.True(report.GetProperty("history").GetProperty("ok").GetInt64() > 2 * RollingHistory.KeysOfGeneration, $"{report}");

        var samples = Sample.Read(folder.File("samples.csv")).Where(static sample => sample.Value > 0).ToLookup(static s => s.Measure);
        Assert.Equal(Enum.GetValues<Measure>().Length, samples.Count);
        var processes = samples[Measure.MemoryMiB].DistinctBy(static s => s.ProcessId).CountBy(static s => s.Of).ToDictionary();
        Assert.Equal((6, 1, true), (processes.Count, processes["dc1-a"], processes["dc2-a"] > 1));
        Assert.Contains("<polyline", await File.ReadAllTextAsync(folder.File("plot.svg")), StringComparison.Ordinal);

        SoakSystem.AssertClockSteps(report);
        await system.AssertBackupAsync();
    }
}
