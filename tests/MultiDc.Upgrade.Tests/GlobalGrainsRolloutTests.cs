using System.Diagnostics;
using MultiDc.Trials.Drills.GlobalGrains;
using MultiDc.Trials.Launching;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests;

/// <summary>The steps of docs/global-grains.md, with the sample bank as built against 0.3.0 and against today's libraries.</summary>
[Trait("Tier", "long")]
public sealed class GlobalGrainsRolloutTests(ITestOutputHelper output) : IAsyncLifetime
{
    // The cluster dc1 has two silos, so both releases meet in it.
    private static readonly string[] Clusters = ["dc1", "dc2", "dc3", "dc1"];

    private readonly ThreeDatacenters system = new();
    private readonly int[] ports = LoopbackPorts.Find(Clusters.Length);
    private readonly Dictionary<int, RunningProcess> silos = [];
    private readonly List<string> files = [];

    [EarlierReleaseFact]
    public async Task An_application_of_0_3_0_turns_global_grains_on_under_load_and_loses_nothing()
    {
        var earlier = await BuildEarlierAsync();
        await system.FoundAsync(Release.Today);
        await RunAsync("status", "--wait", "safe");
        await Task.WhenAll(Clusters.Select((_, silo) => StartAsync(silo, earlier)));
        await WorkAsync();

        await RunAsync("grains", "off", "bank");
        for (var silo = 0; silo < Clusters.Length; silo++)
        {
            var early = await system.RunAsync(Release.Today, "dc2", "grains", "on", "bank", "dc1", "dc2", "dc3");
            Assert.True(early.ExitCode == 3, $"{early}");
            await using var former = silos[silo];
            former.CloseInput();
            (await former.WaitForExitAsync()).EnsureSuccess();
            await StartAsync(silo, Repository.PathOf("src/samples/MultiDc.Bank/bin/Release/net10.0/multidc-bank.dll"));
            await WorkAsync();
        }

        await RunAsync("grains", "on", "bank", "dc1", "dc2", "dc3");
        var onSince = Stopwatch.GetTimestamp();
        await WorkAsync();
        await Task.WhenAll(silos.Keys.Select(silo => OrderAsync(silo, "rest")));
        await Task.WhenAll(silos.Keys.Select(silo => OrderAsync(silo, $"check {Clusters[silo]}")));
        var history = GrainHistory.Read(files);
        Assert.Empty(history.FindProblems(onSince));
        output.WriteLine($"{history.Calls.Count} calls, {history.Calls.Count(static call => call.End is null)} without a success");
        await DisposeSilosAsync();
        await system.DeleteAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await DisposeSilosAsync();
        await system.DisposeAsync();
    }

    private async Task DisposeSilosAsync()
    {
        await Task.WhenAll(silos.Values.Select(static silo => silo.DisposeAsync().AsTask()));
        silos.Clear();
    }

    private async Task RunAsync(params string[] command) => (await system.RunAsync(Release.Today, "dc2", command)).EnsureSuccess();

    private async Task<string> BuildEarlierAsync()
    {
        var libraries = Path.GetFullPath(Path.Combine((await Release.EarlierAsync("0.3.0")).Client, "../../../libraries"));
        var folder = Directory.CreateDirectory(system.File("bank")).FullName;
        File.Copy(Repository.PathOf("tests/MultiDc.Upgrade.Tests/Projects/Bank.xml"), Path.Combine(folder, "multidc-bank.csproj"));
        (await new TestProcess(
            "dotnet", "build", folder, "-c", "Release", "-nodeReuse:false", $"-p:Libraries={libraries}",
            $"-p:Sources={Repository.PathOf("src/samples/MultiDc.Bank")}").RunAsync()).EnsureSuccess();
        return Path.Combine(folder, "bin/Release/net10.0/multidc-bank.dll");
    }

    // All clusters share the counters. Each has accounts and journals of its own, as 0.3.0 needs.
    private Task<string> StartAsync(int silo, string program)
    {
        files.Add(system.File($"events-{files.Count}"));
        silos[silo] = new TestProcess(
            "dotnet", program, system.ClientConfigurationOf(Clusters[silo]), "bank", Clusters[silo], $"127.0.0.1:{ports[silo]}", files[^1],
            "global").Start();
        return OrderAsync(silo, $"work {Clusters[silo]} dc1 dc2 dc3");
    }

    private async Task<string> OrderAsync(int silo, string order)
    {
        silos[silo].WriteLine(order);
        return (await silos[silo].WaitForLineAsync($"{order}\t")).Split('\t')[1];
    }

    private Task WorkAsync() => Task.WhenAll(silos.Keys.Select(async silo =>
    {
        var before = await CountAsync();
        await Until.SeenAsync(CountAsync, now => now.Zip(before).All(static counts => counts.First >= counts.Second + 5));

        async Task<int[]> CountAsync() => [.. (await OrderAsync(silo, "successes")).Split(' ').Select(int.Parse)];
    }));
}
