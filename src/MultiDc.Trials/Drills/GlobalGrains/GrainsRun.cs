using System.Diagnostics;
using System.Text.Json.Nodes;
using MultiDc.Trials.Launching;

namespace MultiDc.Trials.Drills.GlobalGrains;

/// <summary>One run of <see cref="GrainsDrill"/>. A fault lasts until the other clusters serve all grains again.</summary>
internal sealed class GrainsRun(GrainsOptions options, string program, DrillStage stage) : IDisposable
{
    private const int Successes = 3;
    private const int PlainReads = 20;
    private static readonly TimeSpan WorkLength = TimeSpan.FromSeconds(5);

    private readonly string application = $"drill-{Guid.NewGuid():N}"[..14];
    private readonly string[] names = [.. stage.System.Datacenters];
    private readonly int[] ports = LoopbackPorts.Find(stage.System.Silos.Count);
    private readonly Dictionary<string, DrillProcess> clusters = [];
    private readonly List<string> files = [];
    private readonly List<ClusterFault> faults = [];

    public async Task<GrainsReport> PlayAsync()
    {
        var observer = stage.StartPart(names[0], LoadPart.Name, LoadPart.Arguments(0, workers: 0, 1, stage.FileOf("none"), shards: 1));
        stage.Observers = names.ToDictionary(static name => name, _ => observer);
        await stage.UntilWholeAsync();
        stage.Tell($"application {application} starts; its logs are in {Path.Combine(stage.System.Folder, application)}");
        await Task.WhenAll(names.Select(StartAsync));
        if (!options.IsGlobal)
        {
            await stage.UntilGrownAsync("reads", PlainReads, [.. clusters.Values]);
            Dispose();
            return new(GrainHistory.Read(files), faults);
        }

        await WorkAsync(null);
        for (var number = 0; number < 4 * options.Rounds; number++)
        {
            await CauseAsync(number % 4, names[(number + 1) % names.Length]);
        }

        await stage.OrderAllAsync([.. clusters.Values], static _ => "rest");
        await clusters[names[0]].OrderAsync("check bank", stage.Stop);
        return new(GrainHistory.Read(files), faults);
    }

    public void Dispose()
    {
        clusters.Values.ToList().ForEach(static process => process.Dispose());
        clusters.Clear();
    }

    private Task CauseAsync(int kind, string name)
    {
        if (kind == 2 && stage.System.NearestRoundTripMs.Count == 0)
        {
            stage.Tell("the cut is left out, because these datacenters have no WAN");
            return Task.CompletedTask;
        }

        return kind switch
        {
            0 => FaultAsync(
                $"kill -9 of all of {name}", name, KillAsync, () => Task.WhenAll(stage.DoAsync("start-dc", name), StartAsync(name))),
            1 => FaultAsync($"SIGSTOP of cluster {name} beyond its lease", name, () => SignalAsync("-STOP"), () => SignalAsync("-CONT")),
            2 => FaultAsync($"{name} is cut off", name, () => stage.DoAsync("cut", name), () => stage.DoAsync("heal")),
            _ => FaultAsync($"cluster {name} is drained", name, () => OrderAsync("drain"), () => OrderAsync("open")),
        };

        Task KillAsync()
        {
            clusters.Remove(name, out var process);
            process!.Dispose();
            return stage.DoAsync("kill-dc", name);
        }

        Task SignalAsync(string signal) => stage.DoAsync("exec", name, "bash", "-c", $"kill {signal} {clusters[name].Id}");

        Task OrderAsync(string order) => stage.DoAsync("multidc", name, "grains", order, application, name, "--timeout", "60");
    }

    private async Task FaultAsync(string what, string name, Func<Task> make, Func<Task> undo)
    {
        await stage.FaultAsync(what, name, [], MakeAsync, TimeSpan.Zero, undo);
        await stage.UntilWholeAsync();
        await WorkAsync(null);

        async Task MakeAsync()
        {
            var from = Stopwatch.GetTimestamp();
            await make();
            await WorkAsync(name);
            faults.Add(new(what, name, from, Stopwatch.GetTimestamp()));
        }
    }

    // Transactions that a fault has met hold their locks until Orleans' time limits. A brief drill does not wait for them each time.
    private async Task WorkAsync(string? without)
    {
        DrillProcess[] working = [.. clusters.Where(cluster => cluster.Key != without).Select(static cluster => cluster.Value)];
        await stage.UntilGrownAsync(stage.IsBrief && without is not null ? "reads" : "successes", Successes, working);
        await stage.WaitAsync(stage.IsBrief ? TimeSpan.Zero : WorkLength);
    }

    private Task StartAsync(string name)
    {
        var configuration = stage.System.ConfigurationOf(name);
        var address = JsonNode.Parse(File.ReadAllText(configuration))!["Silo"]!["Address"];
        files.Add(
            Path.Combine(Directory.CreateDirectory(Path.Combine(stage.System.Folder, application)).FullName, $"{name}-{files.Count}"));
        clusters[name] = DrillProcess.StartOther(
            stage.System, name, program, configuration, application, name, $"{address}:{ports[Array.IndexOf(names, name)]}", files[^1],
            options.IsGlobal ? "global" : "plain");
        return clusters[name].OrderAsync($"work bank {string.Join(' ', names)}", stage.Stop);
    }
}
