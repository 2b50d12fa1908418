using MultiDc.Testing.Tools;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>Runs a world in a process of its own, because it limits the thread pool.</summary>
internal sealed class WorldProcess(string world, ITestOutputHelper output)
{
    public async Task<string> RunAsync(params string[] arguments)
    {
        string[] command = [typeof(SimulationCommand).Assembly.Location, world, .. arguments];
        var ended = await new TestProcess(TestProcess.Dotnet, command) { Limit = TimeSpan.FromHours(3) }.RunAsync();
        Assert.True(ended.ExitCode == SimulationCommand.Clean, ended.All);
        return ended.Output;
    }

    public async Task<string> SweepAsync(ulong first, int seeds)
    {
        var counts = await RunAsync("sweep", "--first", $"{first}", "--seeds", $"{seeds}", "--failures", "1");
        output.WriteLine($"seeds from {first}\n{counts}");
        Assert.StartsWith($"{seeds} seeds, 0 with a violation", counts, StringComparison.Ordinal);
        return counts;
    }
}
