namespace MultiDc.Trials.Drills.Applications;

internal enum ClusterFaultKind
{
    Kill,
    Pause,
    Partition,
    Drain,
    Split,
    SiloLoss,
}

/// <summary>A fault of a cluster, between two timestamps.</summary>
internal sealed record ClusterFault(string What, string Cluster, long From, long To)
{
    /// <summary>After the loss of one silo: the time until all grains of a <see cref="GrainSurvey"/> had answered.</summary>
    public TimeSpan? AllAnswered { get; init; }
}

/// <summary>The fault schedule for an application's clusters. A fault lasts until the other clusters make progress again.</summary>
internal sealed class ClusterFaults(ApplicationClusters clusters, DrillStage stage)
{
    private readonly List<ClusterFault> caused = [];

    public IReadOnlyList<ClusterFault> Caused => caused;

    /// <summary>Runs before each fault, with the name of its victim.</summary>
    public Func<string, Task> Prepare { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Runs when the other clusters make progress again. The fault lasts until it has finished.</summary>
    public Func<ClusterFaultKind, Task> Prolong { get; init; } = static _ => Task.CompletedTask;

    /// <summary>
    /// Each round has a kill, a pause, a partition and a drain. With several silos per cluster, it begins by killing one silo and freezing
    /// another. The clusters take turns as the victim.
    /// </summary>
    public Task PlayAsync(int rounds)
    {
        Func<string, Task>[] ofSilos = clusters.SilosOf(clusters.Names[0]) > 1 ? [KillSiloAsync, FreezeSiloAsync] : [];
        return PlayAsync(rounds, [.. ofSilos, KillAsync, PauseAsync, CutOffAsync, DrainAsync]);
    }

    /// <summary>Each round kills one silo of the first cluster, and freezes one.</summary>
    public Task PlaySiloLossesAsync(int rounds) =>
        PlayAsync(rounds, [_ => KillSiloAsync(clusters.Names[0]), _ => FreezeSiloAsync(clusters.Names[0])]);

    public Task PlayKillsAsync(int rounds) => PlayAsync(rounds, [KillAsync]);

    /// <summary>Doubles the shards of the application's own keyspace.</summary>
    public Task SplitAsync()
    {
        const int Shards = 2 * ApplicationClusters.Shards;
        var name = clusters.Names[0];
        return CauseAsync(
            ClusterFaultKind.Split, $"the keyspace is split into {Shards} shards", name,
            () => stage.DoAsync(
                "multidc", name, "keyspace", "split", clusters.Keyspace, "--shards", $"{Shards}", "--yes", "--timeout", "180"),
            () => stage.ObserveAsync(clusters.Keyspace));
    }

    /// <summary>Turns global grains off and on again for one grain type. The fault lasts until they are on.</summary>
    public async Task<ClusterFault> SwitchAsync(string type)
    {
        var what = $"global grains are turned off and on for {type}";
        var name = clusters.Names[0];
        var from = stage.Time.GetTimestamp();
        await stage.FaultAsync(what, name, [], TurnOffAsync, TimeSpan.Zero, () => RunGrainsAsync(name, "on", clusters.Names));
        var fault = new ClusterFault(what, name, from, stage.Time.GetTimestamp());
        caused.Add(fault);
        await clusters.LetWorkAsync();
        return fault;

        async Task TurnOffAsync()
        {
            await RunGrainsAsync(name, "off", type);
            await clusters.LetWorkAsync();
        }
    }

    private async Task PlayAsync(int rounds, Func<string, Task>[] round)
    {
        await clusters.LetWorkAsync();
        for (var number = 0; number < rounds * round.Length; number++)
        {
            await round[number % round.Length](clusters.Names[(number + 1) % clusters.Names.Length]);
        }
    }

    /// <summary>Causes a fault in a cluster, heals it, and waits until all clusters make progress.</summary>
    private async Task CauseAsync(ClusterFaultKind kind, string what, string name, Func<Task> make, Func<Task> undo)
    {
        await Prepare(name);
        await stage.FaultAsync(what, name, [], MakeAsync, TimeSpan.Zero, undo);
        await stage.UntilWholeAsync();
        await clusters.LetWorkAsync();

        async Task MakeAsync()
        {
            var from = stage.Time.GetTimestamp();
            await make();
            await clusters.LetWorkAsync(except: name);
            await Prolong(kind);
            caused.Add(new(what, name, from, stage.Time.GetTimestamp()));
        }
    }

    private Task KillAsync(string name)
    {
        return CauseAsync(
            ClusterFaultKind.Kill, $"kill -9 of all of {name}", name, MakeAsync,
            () => Task.WhenAll(stage.DoAsync("start-dc", name), clusters.StartAsync(name)));

        Task MakeAsync()
        {
            clusters.Kill(name);
            return stage.DoAsync("kill-dc", name);
        }
    }

    private Task PauseAsync(string name)
    {
        return CauseAsync(
            ClusterFaultKind.Pause, $"SIGSTOP of cluster {name} beyond its lease", name,
            () => SignalAsync("-STOP"), () => SignalAsync("-CONT"));

        Task SignalAsync(string signal) => clusters.SignalAsync(name, Enumerable.Range(0, clusters.SilosOf(name)), signal);
    }

    private Task KillSiloAsync(string name) => LoseSiloAsync($"kill -9 of one silo of {name}", name, "-KILL");

    private Task FreezeSiloAsync(string name) => LoseSiloAsync($"SIGSTOP of one silo of {name}", name, "-STOP");

    private async Task LoseSiloAsync(string what, string name, string signal)
    {
        var victim = clusters.SilosOf(name) - 1;
        using var survey = new GrainSurvey(clusters, stage, name, $"{caused.Count}");
        await survey.ActivateAsync(clusters[name, victim]);
        var allAnswered = TimeSpan.Zero;
        await CauseAsync(ClusterFaultKind.SiloLoss, what, name, MakeAsync, ReplaceAsync);
        caused[^1] = caused[^1] with { AllAnswered = allAnswered };

        async Task MakeAsync()
        {
            var from = stage.Time.GetTimestamp();
            await clusters.SignalAsync(name, [victim], signal);
            await survey.WaitForAllAsync();
            allAnswered = stage.Time.GetElapsedTime(from);
        }

        Task ReplaceAsync()
        {
            clusters.KillSilo(name, victim);
            return clusters.StartSiloAsync(name, victim);
        }
    }

    private Task CutOffAsync(string name)
    {
        if (stage.System.NearestRoundTripMs.Count == 0)
        {
            stage.Tell("the cut is left out, because these datacenters have no WAN");
            return Task.CompletedTask;
        }

        return CauseAsync(
            ClusterFaultKind.Partition, $"{name} is cut off", name, () => stage.DoAsync("cut", name), () => stage.DoAsync("heal"));
    }

    private Task DrainAsync(string name) => CauseAsync(
        ClusterFaultKind.Drain, $"cluster {name} is drained", name, () => RunGrainsAsync(name, "drain", name),
        () => RunGrainsAsync(name, "open", name));

    private Task RunGrainsAsync(string datacenter, string verb, params string[] arguments) => stage.DoAsync(
        ["multidc", datacenter, "grains", verb, clusters.Application, .. arguments, "--keyspace", clusters.Keyspace, "--timeout", "180"]);
}
