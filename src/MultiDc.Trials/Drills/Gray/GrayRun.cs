namespace MultiDc.Trials.Drills.Gray;

/// <summary>Runs the faults one after another. The clients and the application keep running, and the servers restart in between.</summary>
internal sealed class GrayRun(GrayOptions options, GrayGrains? grains, DrillStage stage)
{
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

        // Two bulk loads at once would compete for the processors.
        return fault.Kind == GrayKind.Bulk ? [[MultiDcStore.Name], [EtcdStore.Name]] : [[MultiDcStore.Name, EtcdStore.Name]];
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
        var measured = await trial.RunAsync(options);
        foreach (var result in measured)
        {
            stage.Tell(GrayReport.Summarize(result));
        }

        if (fault.Kind != GrayKind.None)
        {
            await RestartAsync();
        }

        results.AddRange(await Task.WhenAll(measured.Select(trial.ReadBackAsync)));
        if (writers is not null)
        {
            writers.Process.Kill();
            await writers.CleanUpAsync();
        }
    }

    // Silos remember for minutes which of them was degraded. A restart clears that sooner, and also ends any backlog.
    private async Task RestartAsync()
    {
        await Task.WhenAll(stage.System.Datacenters.Select(name => stage.DoAsync("kill-dc", name)));
        await Task.WhenAll(stage.System.Datacenters.Select(name => stage.DoAsync("start-dc", name)));
        await stage.UntilWholeAsync();
        stage.Tell("the servers have restarted");
    }
}
