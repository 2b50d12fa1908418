using System.Text.Json.Nodes;
using MultiDc.Trials.Launching;

namespace MultiDc.Trials.Drills.Applications;

/// <summary>
/// An application and the lines that control its load. They are plain words instead of <see cref="Order"/> records, because the program may
/// come from the previous release.
/// </summary>
/// <param name="Program">The executable. Its arguments are CONFIGURATION APPLICATION CLUSTER ADDRESS:PORT EVENTS MODE [GATEWAY].</param>
/// <param name="Mode">The argument MODE.</param>
/// <param name="Work">The line that starts the load, also after a restart. The names of all clusters are appended.</param>
/// <param name="Progress">The line that asks for counts of successes, separated by spaces. The drill waits until each has grown.</param>
/// <param name="BriefProgress">Replaces <paramref name="Progress"/> during the faults of a brief drill.</param>
internal sealed record ApplicationWorkload(string Program, string Mode, string Work, string Progress, string BriefProgress)
{
    /// <summary>True if the program expects a keyspace with the application's name. The drill creates it, and can split it.</summary>
    public bool HasOwnKeyspace { get; init; }

    /// <summary>The number of silos in each cluster. Only the first one generates load. With several, each has a gateway.</summary>
    public int Silos { get; init; } = 1;

    /// <summary>True if only the first cluster has that many silos, and the others have one.</summary>
    public bool HasOneLargeCluster { get; init; }
}

/// <summary>Runs an Orleans application with a cluster in each datacenter. A cluster has its datacenter's name.</summary>
internal sealed class ApplicationClusters(ApplicationWorkload workload, DrillStage stage) : IDisposable
{
    /// <summary>The initial number of shards in an application's own keyspace.</summary>
    public const int Shards = 4;

    private const int Successes = 3;
    private static readonly TimeSpan WorkLength = TimeSpan.FromSeconds(5);

    private readonly int[] ports = LoopbackPorts.Find(2 * workload.Silos * stage.System.Silos.Count);
    private readonly Dictionary<(string Cluster, int Number), DrillProcess> running = [];
    private readonly List<string> eventFiles = [];

    public string Application { get; } = $"drill-{Guid.NewGuid():N}"[..14];

    public string Keyspace => workload.HasOwnKeyspace ? Application : DrillWorkload.Keyspace;

    public string[] Names { get; } = [.. stage.System.Datacenters];

    /// <summary>The event file of every process that was started, including the killed ones.</summary>
    public IReadOnlyList<string> EventFiles => eventFiles;

    private string Folder => Path.Combine(stage.System.Folder, Application);

    /// <summary>A silo of a cluster. The first one generates the load.</summary>
    public DrillProcess this[string name, int number = 0] => running[(name, number)];

    public int SilosOf(string name) => workload.HasOneLargeCluster && name != Names[0] ? 1 : workload.Silos;

    public async Task StartAllAsync()
    {
        if (stage.Observers.Count == 0)
        {
            stage.StartObserver(Names[0]);
        }

        await stage.UntilWholeAsync();
        if (workload.HasOwnKeyspace)
        {
            var usual = await KeyspaceSettings.ReadAsync(stage, DrillWorkload.Keyspace);
            string[] same = usual.FollowerCommits ? ["--follower-commits", "on"] : [];
            await stage.DoAsync(
                ["multidc", Names[0], "keyspace", "create", Keyspace, "--shards", $"{Shards}", "--timeout", "120", .. same]);
            await stage.ObserveAsync(Keyspace);
            await stage.UntilWholeAsync();
        }

        stage.Tell($"application {Application} starts; its logs are in {Folder}");
        await Task.WhenAll(Names.Select(StartAsync));
    }

    public async Task StartAsync(string name)
    {
        await Task.WhenAll(Enumerable.Range(0, SilosOf(name)).Select(number => StartSiloAsync(name, number)));
        await this[name].SendAsync($"{workload.Work} {string.Join(' ', Names)}", stage.Stop);
    }

    public Task StartSiloAsync(string name, int number)
    {
        var index = 2 * ((Array.IndexOf(Names, name) * workload.Silos) + number);
        if (workload.Silos == 1)
        {
            running[(name, number)] = Start(name, ports[index], [workload.Mode]);
            return Task.CompletedTask;
        }

        running[(name, number)] = Start(name, ports[index], [workload.Mode, $"{ports[index + 1]}"]);
        return this[name, number].SendAsync("idle", stage.Stop);
    }

    /// <summary>Starts an Orleans client of a cluster with several silos. The caller ends it.</summary>
    public DrillProcess StartClient(string name) => Start(name, port: 0, [workload.Mode, "client"]);

    /// <summary>Sends a line to the first silo of each cluster.</summary>
    public Task<string[]> SendAllAsync(string line, string? except = null) => Task.WhenAll(
        running.Where(silo => silo.Key.Number == 0 && silo.Key.Cluster != except).Select(silo => silo.Value.SendAsync(line, stage.Stop)));

    /// <summary>Sends a signal, such as <c>-STOP</c>, to some silos of a cluster.</summary>
    public Task SignalAsync(string name, IEnumerable<int> numbers, string signal) =>
        stage.DoAsync("exec", name, "bash", "-c", $"kill {signal} {string.Join(' ', numbers.Select(number => this[name, number].Id))}");

    /// <summary>Waits until the load makes progress in all clusters, except for one that has a fault.</summary>
    public async Task LetWorkAsync(string? except = null)
    {
        await UntilGrownAsync(stage.IsBrief && except is not null ? workload.BriefProgress : workload.Progress, Successes, except);
        await stage.WaitAsync(stage.IsBrief ? TimeSpan.Zero : WorkLength);
    }

    /// <summary>Waits until each count with which the clusters answer a line has grown by so much.</summary>
    public Task UntilGrownAsync(string line, int successes, string? except = null) => stage.UntilGrownAsync(
        successes, async () => [.. (await SendAllAsync(line, except)).SelectMany(static counts => counts.Split(' ')).Select(long.Parse)]);

    public void Kill(string name)
    {
        for (var number = 0; number < workload.Silos; number++)
        {
            KillSilo(name, number);
        }
    }

    public void KillSilo(string name, int number)
    {
        if (running.Remove((name, number), out var silo))
        {
            silo.Dispose();
        }
    }

    public void KillAll() => Array.ForEach(Names, Kill);

    public void Dispose() => KillAll();

    private DrillProcess Start(string name, int port, string[] lastArguments)
    {
        var configuration = stage.System.ConfigurationOf(name);
        var address = JsonNode.Parse(File.ReadAllText(configuration))!["Silo"]!["Address"];
        eventFiles.Add(Path.Combine(Directory.CreateDirectory(Folder).FullName, $"{name}-{eventFiles.Count}"));
        return DrillProcess.StartOther(
            stage.System, name,
            [workload.Program, configuration, Application, name, $"{address}:{port}", eventFiles[^1], .. lastArguments]);
    }
}
