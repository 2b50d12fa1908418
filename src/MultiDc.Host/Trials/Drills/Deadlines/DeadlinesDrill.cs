using System.CommandLine;
using MultiDc.Trials.Drills.Applications;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Deadlines;

/// <summary>The options of <c>multidc drill deadlines</c>.</summary>
internal sealed record DeadlinesOptions(int Rounds, int Deadlines, TimeSpan Stop, string? Program);

/// <summary>An application with a cluster in each datacenter. All clusters set and cancel deadlines in the same grains.</summary>
internal sealed class DeadlinesDrill() : Drill<DeadlinesOptions>(
    "deadlines",
    "Kill, pause, partition, drain and stop the clusters of an application with deadlines, split its keyspace, and check every deadline.")
{
    // The longest deadline is due after 80 seconds, and a retry may wait for two scans.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(5);

    private readonly Option<int> rounds = Number("--rounds", "How many times to inject each fault before the split.", 1, 1, 100);
    private readonly Option<int> deadlines = Number("--deadlines", "Keep working until this many are acknowledged.", 10_000, 1, 1_000_000);
    private readonly Option<int> stop = Number("--stop-seconds", "How long all clusters are stopped at the end.", 600, 1, 86_400);
    private readonly Option<FileInfo?> program = BankProgram.CreateOption();

    protected override IEnumerable<Option> Options => [rounds, deadlines, stop, program, Brief];

    protected override DeadlinesOptions Read(ParseResult parsed) => new(
        parsed.GetValue(rounds), parsed.GetValue(deadlines), TimeSpan.FromSeconds(parsed.GetValue(stop)),
        parsed.GetValue(program)?.FullName);

    protected override async Task<DrillReport> PlayAsync(DeadlinesOptions options, DrillStage stage)
    {
        // On a slow machine, the full load would starve restarting processes and the commands that cause the faults.
        var work = stage.IsBrief ? "work 500" : "work 50";
        var workload = new ApplicationWorkload(BankProgram.Find(options.Program, stage), "deadlines", work, "successes", "successes")
        {
            HasOwnKeyspace = true,
        };
        using var clusters = new ApplicationClusters(workload, stage);
        var faults = new ClusterFaults(clusters, stage);
        await clusters.StartAllAsync();
        await faults.PlayAsync(options.Rounds);
        await faults.SplitAsync();
        while ((await ReadHistoryAsync(clusters, stage)).Acknowledged < options.Deadlines)
        {
            await clusters.LetWorkAsync();
        }

        var longStop = await StopAllAsync(clusters, options.Stop, stage);
        stage.Tell("the callers stop, and the remaining deadlines run");
        await clusters.SendAllAsync("rest");
        var report = new DeadlinesReport(await WaitForAllAsync(clusters, stage), [.. faults.Caused, longStop]);
        clusters.KillAll();
        if (report.IsKept)
        {
            await stage.DropAsync(clusters.Keyspace);
        }
        else
        {
            stage.Tell($"keyspace '{clusters.Keyspace}' is kept for inspection");
        }

        return report;
    }

    private static async Task<ClusterFault> StopAllAsync(ApplicationClusters clusters, TimeSpan length, DrillStage stage)
    {
        var what = $"kill -9 of all clusters for {length.TotalSeconds:0} s";
        stage.Tell(what);
        var from = stage.Time.GetTimestamp();
        clusters.KillAll();
        await stage.WaitAsync(length);
        await Task.WhenAll(clusters.Names.Select(clusters.StartAsync));
        await clusters.LetWorkAsync();
        return new(what, "", from, stage.Time.GetTimestamp());
    }

    // Calls to the grains do not run their deadlines, so reading the states hides no lost one.
    private static async Task<DeadlineHistory> WaitForAllAsync(ApplicationClusters clusters, DrillStage stage)
    {
        var fewest = int.MaxValue;
        var shrankAt = stage.Time.GetTimestamp();
        while (true)
        {
            var isComplete = await clusters[clusters.Names[0]].SendAsync("read", stage.Stop) == "0";
            var history = await ReadHistoryAsync(clusters, stage);
            var open = history.Open.Count();
            if (open < fewest)
            {
                fewest = open;
                shrankAt = stage.Time.GetTimestamp();
            }

            var isStuck = stage.Time.GetElapsedTime(shrankAt) > Patience;
            if (isComplete && (open == 0 || isStuck))
            {
                return history;
            }

            if (isStuck)
            {
                throw new DrillFailedException("the states of some grains cannot be read");
            }

            await stage.WaitAsync(LookPause);
        }
    }

    private static async Task<DeadlineHistory> ReadHistoryAsync(ApplicationClusters clusters, DrillStage stage) =>
        new(await Task.WhenAll(clusters.EventFiles.Select(file => File.ReadAllTextAsync(file, stage.Stop))));
}
