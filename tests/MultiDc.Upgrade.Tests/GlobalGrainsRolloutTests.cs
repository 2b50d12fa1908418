using System.Diagnostics;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests;

/// <summary>The steps of docs/global-grains.md, with the sample bank as built against 0.3.0 and against today's libraries.</summary>
[Trait("Tier", "long")]
[Trait("Group", "compatibility")]
public sealed class GlobalGrainsRolloutTests(ITestOutputHelper output) : IAsyncLifetime
{
    // The cluster dc1 has two silos, so both releases meet in it.
    private static readonly string[] Clusters = ["dc1", "dc2", "dc3", "dc1"];

    private readonly ThreeDatacenters system = new();

    [EarlierReleaseFact]
    public async Task An_application_of_0_3_0_turns_global_grains_on_under_load_and_loses_nothing()
    {
        var earlier = await BuildEarlierAsync();
        await system.FoundAsync(Release.Today);
        await RunAsync("status", "--wait", "safe");
        await using var bank = new BankApplication(system, Clusters);
        await bank.StartAllAsync(earlier);
        await bank.WorkAsync();

        await RunAsync("grains", "off", "bank");
        for (var silo = 0; silo < Clusters.Length; silo++)
        {
            var early = await system.RunAsync(Release.Today, "dc2", "grains", "on", "bank", "dc1", "dc2", "dc3");
            Assert.True(early.ExitCode == 3, $"{early}");
            await bank.ReplaceAsync(silo, Release.Today.Bank);
        }

        await RunAsync("grains", "on", "bank", "dc1", "dc2", "dc3");
        var onSince = Stopwatch.GetTimestamp();
        await bank.WorkAsync();
        var history = await bank.FinishAsync();
        Assert.Empty(history.FindProblems(onSince));
        output.WriteLine($"{history.Calls.Count} calls, {history.Calls.Count(static call => call.End is null)} without a success");
        await system.DeleteAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await system.DisposeAsync();

    private async Task RunAsync(params string[] command) => (await system.RunAsync(Release.Today, "dc2", command)).EnsureSuccess();

    private async Task<string> BuildEarlierAsync()
    {
        var libraries = Path.GetFullPath(Path.Combine((await Release.EarlierAsync("0.3.0")).Client, "../../../libraries"));
        var folder = Directory.CreateDirectory(system.File("bank")).FullName;
        File.Copy(Repository.PathOf("tests/MultiDc.Upgrade.Tests/Projects/Bank.xml"), Path.Combine(folder, "multidc-bank.csproj"));
        (await new TestProcess(
            "dotnet", "build", folder, "-c", "Release", "-nodeReuse:false", $"-p:Libraries={libraries}",
            $"-p:Sources={Repository.PathOf("tests/MultiDc.Bank")}").RunAsync()).EnsureSuccess();
        return Path.Combine(folder, "bin/Release/net10.0/multidc-bank.dll");
    }
}
