namespace MultiDc.Trials.Drills.Gray;

/// <summary>Runs the faults one after another. The clients and the application keep running, even when the servers restart.</summary>
internal sealed class GrayRun(GrayOptions options, GrayGrains? grains, DrillStage stage)
{
    private const string DegradedText = "is degraded: ";

    private readonly List<GrayResult> results = [];

    public async Task<GrayReport> RunAsync()
    {
        stage.StartParts(GrayPart.Name, number => SettingsOf(stage.System.FullDatacenters[number]));
        await stage.UntilWholeAsync();
        if (grains is not null)
        {
            await grains.StartAsync();
        }

        foreach (var fault in options.Faults)
        {
            foreach (var stores in TurnsOf(fault))
            {
                await RunCaseAsync(fault, stores);
            }
        }

        return new(results, grains?.FindProblems() ?? []);
    }

    private GraySettings SettingsOf(string datacenter) =>
        new(stage.System.ConfigurationOf(datacenter), stage.System.EtcdUrls.GetValueOrDefault(datacenter));

    private string[][] TurnsOf(GrayFault fault)
    {
        if (stage.System.EtcdUrls.Count == 0)
        {
            return [[MultiDcStore.Name]];
        }

        // Two heavy loads at once would compete for the processors.
        return fault.Writers > 0 ? [[MultiDcStore.Name], [EtcdStore.Name]] : [[MultiDcStore.Name, EtcdStore.Name]];
    }

    private async Task RunCaseAsync(GrayFault fault, string[] stores)
    {
        GrayWriters? writers = null;
        if (fault.Writers > 0)
        {
            var process = stage.StartPart(fault.WritersDatacenter, GrayPart.Name, SettingsOf(fault.WritersDatacenter));
            writers = new(fault, stores, process, stage);
        }

        var trial = new GrayCase(fault, stores, stores.Contains(MultiDcStore.Name) ? grains : null, writers, stage);
        var degradedBefore = stage.System.CountInLogs(DegradedText);
        var measured = await trial.RunAsync(options);
        foreach (var result in measured)
        {
            stage.Tell(GrayReport.Summarize(result));
        }

        var sparesServers = fault.Writers > 0 || fault.Kind is GrayKind.None or GrayKind.ClientsCut or GrayKind.CutLink;
        if (!sparesServers || stage.System.CountInLogs(DegradedText) > degradedBefore)
        {
            await RestartAsync();
        }

        await stage.UntilWholeAsync();
        results.AddRange(await Task.WhenAll(measured.Select(trial.ReadBackAsync)));
        if (writers is not null)
        {
            writers.Process.Kill();
            await writers.CleanUpAsync();
        }
    }

    // Silos remember for minutes which of them was degraded. A restart clears that sooner.
    private async Task RestartAsync()
    {
        await Task.WhenAll(stage.System.Datacenters.Select(name => stage.DoAsync("kill-dc", name)));
        await Task.WhenAll(stage.System.Datacenters.Select(name => stage.DoAsync("start-dc", name)));
        stage.Tell("the servers have restarted");
    }
}
