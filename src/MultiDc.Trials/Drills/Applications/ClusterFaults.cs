namespace MultiDc.Trials.Drills.Applications;

/// <summary>A fault of a cluster, between two timestamps.</summary>
internal sealed record ClusterFault(string What, string Cluster, long From, long To);

/// <summary>The fault schedule for an application's clusters. A fault lasts until the other clusters make progress again.</summary>
internal sealed class ClusterFaults(ApplicationClusters clusters, DrillStage stage)
{
    private readonly List<ClusterFault> caused = [];

    public IReadOnlyList<ClusterFault> Caused => caused;

    /// <summary>Each round has a kill, a pause, a partition and a drain. The clusters take turns as the victim.</summary>
    public async Task PlayAsync(int rounds)
    {
        Func<string, Task>[] round = [KillAsync, PauseAsync, CutOffAsync, DrainAsync];
        await clusters.LetWorkAsync();
        for (var number = 0; number < rounds * round.Length; number++)
        {
            await round[number % round.Length](clusters.Names[(number + 1) % clusters.Names.Length]);
        }
    }

    /// <summary>Causes a fault in a cluster, heals it, and waits until all clusters make progress.</summary>
    public async Task CauseAsync(string what, string name, Func<Task> make, Func<Task> undo)
    {
        await stage.FaultAsync(what, name, [], MakeAsync, TimeSpan.Zero, undo);
        await stage.UntilWholeAsync();
        await clusters.LetWorkAsync();

        async Task MakeAsync()
        {
            var from = stage.Time.GetTimestamp();
            await make();
            await clusters.LetWorkAsync(except: name);
            caused.Add(new(what, name, from, stage.Time.GetTimestamp()));
        }
    }

    private Task KillAsync(string name)
    {
        return CauseAsync(
            $"kill -9 of all of {name}", name, MakeAsync, () => Task.WhenAll(stage.DoAsync("start-dc", name), clusters.StartAsync(name)));

        Task MakeAsync()
        {
            clusters.Kill(name);
            return stage.DoAsync("kill-dc", name);
        }
    }

    private Task PauseAsync(string name)
    {
        return CauseAsync($"SIGSTOP of cluster {name} beyond its lease", name, () => SignalAsync("-STOP"), () => SignalAsync("-CONT"));

        Task SignalAsync(string signal) => stage.DoAsync("exec", name, "bash", "-c", $"kill {signal} {clusters[name].Id}");
    }

    private Task CutOffAsync(string name)
    {
        if (stage.System.NearestRoundTripMs.Count == 0)
        {
            stage.Tell("the cut is left out, because these datacenters have no WAN");
            return Task.CompletedTask;
        }

        return CauseAsync($"{name} is cut off", name, () => stage.DoAsync("cut", name), () => stage.DoAsync("heal"));
    }

    private Task DrainAsync(string name)
    {
        return CauseAsync($"cluster {name} is drained", name, () => RunAsync("drain"), () => RunAsync("open"));

        Task RunAsync(string verb) => stage.DoAsync("multidc", name, "grains", verb, clusters.Application, name, "--timeout", "60");
    }
}
