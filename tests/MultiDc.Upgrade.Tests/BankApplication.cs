using MultiDc.Trials.Drills.GlobalGrains;
using MultiDc.Trials.Launching;

namespace MultiDc.Upgrade.Tests;

/// <summary>Silos of the sample bank, of any release, which call each other's global grains for as long as they run.</summary>
/// <param name="system">Stores the state of the grains.</param>
/// <param name="clusters">The cluster of each silo, which is named after its datacenter.</param>
internal sealed class BankApplication(ThreeDatacenters system, params string[] clusters) : IAsyncDisposable
{
    private readonly int[] ports = LoopbackPorts.Find(clusters.Length);
    private readonly Dictionary<int, RunningProcess> silos = [];
    private readonly List<string> files = [];

    public Task StartAllAsync(string program) => Task.WhenAll(clusters.Select((_, silo) => StartAsync(silo, program)));

    /// <summary>Stops a silo gracefully, starts another program in its place, and waits until calls succeed again.</summary>
    public async Task ReplaceAsync(int silo, string program)
    {
        await TwoPrograms.FinishAsync(silos[silo]);
        await silos[silo].DisposeAsync();
        await StartAsync(silo, program);
        await WorkAsync();
    }

    /// <summary>Waits until every caller in every silo has made five more successful calls.</summary>
    public Task WorkAsync() => Task.WhenAll(silos.Keys.Select(async silo =>
    {
        var before = await CountAsync();
        await Until.SeenAsync(CountAsync, now => now.Zip(before).All(static counts => counts.First >= counts.Second + 5));

        async Task<int[]> CountAsync() => [.. (await OrderAsync(silo, "successes")).Split(' ').Select(int.Parse)];
    }));

    /// <summary>Reads every grain once more, kills the silos, and returns all calls that were made.</summary>
    public async Task<GrainHistory> FinishAsync()
    {
        await Task.WhenAll(silos.Keys.Select(silo => OrderAsync(silo, "rest")));
        await Task.WhenAll(silos.Keys.Select(silo => OrderAsync(silo, $"check {clusters[silo]}")));
        await DisposeAsync();
        return GrainHistory.Read(files);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(silos.Values.Select(static silo => silo.DisposeAsync().AsTask()));
        silos.Clear();
    }

    // All clusters share the counters. Each has accounts and journals of its own.
    private Task<string> StartAsync(int silo, string program)
    {
        files.Add(system.File($"events-{files.Count}"));
        silos[silo] = new TestProcess(
            "dotnet", program, system.ClientConfigurationOf(clusters[silo]), "bank", clusters[silo], $"127.0.0.1:{ports[silo]}", files[^1],
            "global").Start();
        return OrderAsync(silo, $"work {clusters[silo]} {string.Join(' ', clusters.Distinct())}");
    }

    private async Task<string> OrderAsync(int silo, string order)
    {
        silos[silo].WriteLine(order);
        return (await silos[silo].WaitForLineAsync($"{order}\t")).Split('\t')[1];
    }
}
