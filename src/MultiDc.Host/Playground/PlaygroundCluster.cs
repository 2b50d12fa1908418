using MultiDc.CommandLine;
using MultiDc.Trials;
using MultiDc.Trials.Launching;

namespace MultiDc.Host.Playground;

/// <summary>The datacenters of a playground: it starts, watches and kills their processes. Safe for concurrent use.</summary>
internal sealed class PlaygroundCluster(PlaygroundPorts ports, Sweeper sweeper, TimeProvider time) : IDisposable
{
    private const int ShownLogLines = 5;

    private static readonly TimeSpan ProbePeriod = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private readonly SortedDictionary<int, PlaygroundSilo> silos = [];
    private readonly SiloLauncher launcher = new(sweeper.Folder, "playground", PlaygroundPorts.Datacenters, ports.First);
    private PlaygroundSilo? serving;
    private int starts;

    public IReadOnlyList<(string Name, SiloState State, int? ProcessId, bool HasSlowDisk)> Describe()
    {
        lock (gate)
        {
            return [.. silos.Values.Select(static silo => (silo.Name, silo.State, silo.ProcessId, silo.SlowDisk.IsOn))];
        }
    }

    /// <summary>Starts a datacenter, on its old data if it has some. Does nothing if it runs.</summary>
    public void Start(int datacenter)
    {
        lock (gate)
        {
            if (silos.GetValueOrDefault(datacenter) is { State: not SiloState.Killed })
            {
                return;
            }

            var process = launcher.Silos[datacenter];
            if (!File.Exists(process.ConfigurationFile))
            {
                // This is the first start, or the user has deleted the datacenter's folder.
                SiloSettings.Write(launcher, ports);
            }

            process.Start([.. ThisProgram.Command, PlaygroundSiloCommand.Name]);
            silos[datacenter] = new(process, datacenter, ++starts);
            TellSweeper();
        }
    }

    /// <summary>Kills a datacenter, as a loss of power would.</summary>
    public void Kill(int datacenter)
    {
        lock (gate)
        {
            silos.GetValueOrDefault(datacenter)?.Dispose();
            TellSweeper();
        }
    }

    /// <summary>Delays a datacenter's flushes until its disk is restored or it is killed. Does nothing if it does not run.</summary>
    public void SlowDownDisk(int datacenter)
    {
        lock (gate)
        {
            if (silos[datacenter].State != SiloState.Killed)
            {
                silos[datacenter].SlowDisk.TurnOn();
            }
        }
    }

    public void RestoreDisk(int datacenter)
    {
        lock (gate)
        {
            silos[datacenter].SlowDisk.TurnOff();
        }
    }

    /// <summary>The datacenter that serves visitors now, and a token that is cancelled when it stops answering. Null: none.</summary>
    public (int Datacenter, CancellationToken Silent)? ChooseSilo()
    {
        lock (gate)
        {
            // It stays with one silo. The next one is the oldest, which remembers most.
            if (serving is not { Answering: not null, State: SiloState.Running })
            {
                serving = silos.Values.Where(static silo => silo.Answering is not null)
                    .MinBy(static silo => (silo.State != SiloState.Running, silo.Number));
            }

            return serving is { Answering: { } silent } ? (serving.Datacenter, silent) : null;
        }
    }

    /// <summary>Asks each silo again and again whether it answers, until it is cancelled.</summary>
    /// <param name="http">Asks.</param>
    /// <param name="died">Is told of each process that has ended without <see cref="Kill"/>.</param>
    /// <param name="stop">Ends it.</param>
    public Task WatchAsync(HttpClient http, Action<string> died, CancellationToken stop) =>
        Task.WhenAll(PlaygroundPorts.Datacenters.Select((_, datacenter) => WatchAsync(datacenter, http, died, stop)));

    /// <exception cref="CommandException">A datacenter has ended. The message has the end of its log, which is deleted soon.</exception>
    public void RequireAlive()
    {
        if (Describe().FirstOrDefault(static one => one.State == SiloState.Killed).Name is { } name)
        {
            var said = string.Join(Environment.NewLine, File.ReadLines(launcher[name].LogFile).TakeLast(ShownLogLines));
            throw new CommandException(ExitCode.ServiceUnavailable, $"{name} has ended at its start. It said:{Environment.NewLine}{said}");
        }
    }

    public void Dispose()
    {
        foreach (var datacenter in Enumerable.Range(0, PlaygroundPorts.Datacenters.Count))
        {
            Kill(datacenter);
        }
    }

    private async Task WatchAsync(int datacenter, HttpClient http, Action<string> died, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(ProbePeriod, time);
        while (await timer.WaitForNextTickAsync(stop))
        {
            PlaygroundSilo silo;
            lock (gate)
            {
                silo = silos[datacenter];
                if (silo.HasDied)
                {
                    Kill(datacenter);
                    died($"{silo.Name} has ended. Its log is {launcher[silo.Name].LogFile}. The console can restart it");
                }
            }

            if (silo.State != SiloState.Killed)
            {
                var route = silo.State == SiloState.Starting ? "ready" : "live";
                var isWell = await ProbeAsync(http, $"{PlaygroundPorts.UrlOf(ports.WebOf(datacenter))}/health/{route}", stop);
                lock (gate)
                {
                    silo.Note(answers: isWell is not null, isReady: isWell == true);
                }
            }
        }
    }

    // Null: no answer.
    private async Task<bool?> ProbeAsync(HttpClient http, string url, CancellationToken stop)
    {
        using var patience = new CancellationTokenSource(ProbeTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, stop);
        try
        {
            using var answer = await http.GetAsync(url, either.Token);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    private void TellSweeper() => sweeper.Guard(silos.Values.Select(static silo => silo.ProcessId).OfType<int>());
}
