using MultiDc.Seeding;
using MultiDc.Simulation.Backups;
using MultiDc.Testing.Tools;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's backup writer. Its simulation limits the thread pool, so each test runs it in a process of its own.</summary>
[Trait("Tier", "quick")]
public sealed class BackupTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_few_fresh_seeds_find_no_violation() => SweepAsync(TestSeed.First, 4);

    [Fact]
    [Trait("Tier", "cluster")]
    public Task More_fresh_seeds_find_no_violation() => SweepAsync(TestSeed.First + 4, 100);

    [Theory]
    [Trait("Tier", "cluster")]
    [InlineData(10184452479241559)] // a damaged point from a clock that was behind lost to a former keyspace's point
    [InlineData(10184452479243955)] // after two chains had begun with the same time, no further chain began
    [InlineData(83311231000485)] // damage went unnoticed in the branch that an overlapping writer had left
    public Task Seeds_that_have_failed_find_no_violation(ulong seed) => SweepAsync(seed, 1);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Five_thousand_fresh_seeds_find_no_violation_and_reach_every_kind_of_event()
    {
        string[] events =
        [
            .. Enum.GetNames<BackupFault>().Except([nameof(BackupFault.Damage), nameof(BackupFault.Forget)]),
            "ClockAhead", "ClockBehind", "ClonedWhileRunning", "ClonedWhileStopped", "DamageReported", "Forgotten", "ForgetRefused",
            "LargeValue", "ObjectChanged", "ObjectDeleted", "OversizedBatch", "PointDeleted", "RestoreChosen", "RestoreRefused",
            "Undropped", "WriterKilled", "WritersOverlap", "WriterStopped",
        ];
        var counts = await SweepAsync(TestSeed.First, 5_000);
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
    }

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "77", "--verbose"];
        Assert.Equal(await RunAsync(run), await RunAsync(run));
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        string[] command = [typeof(BackupRun).Assembly.Location, "backups", .. arguments];
        var ended = await new TestProcess(TestProcess.Dotnet, command) { Limit = TimeSpan.FromHours(3) }.RunAsync();
        Assert.True(ended.ExitCode == SimulationCommand.Clean, ended.All);
        return ended.Output;
    }

    private async Task<string> SweepAsync(ulong first, int seeds)
    {
        var counts = await RunAsync("sweep", "--first", $"{first}", "--seeds", $"{seeds}", "--failures", "1");
        output.WriteLine($"seeds from {first}\n{counts}");
        Assert.StartsWith($"{seeds} seeds, 0 with a violation", counts, StringComparison.Ordinal);
        return counts;
    }
}
