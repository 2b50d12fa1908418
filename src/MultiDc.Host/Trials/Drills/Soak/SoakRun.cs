using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Starts the load and the faults. Meanwhile it checks what the clients have seen, and takes samples.</summary>
internal sealed class SoakRun(SoakOptions options, DrillStage stage)
{
    // The last reads come a minute after the last writes, so that these must survive a fault.
    private const int RestingGenerations = 6;

    private static readonly TimeSpan RestPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RestPatience = TimeSpan.FromMinutes(3);

    // Each verdict on growth is a chance of a false alarm, so they are rare.
    private static readonly TimeSpan GrowthPeriod = TimeSpan.FromHours(2);

    private readonly RollingHistory history = new();
    private readonly List<string> problems = [];
    private readonly string evidenceFile = Path.Combine(options.Folder, "violation.ndjson");
    private readonly Sampler sampler = new(
        stage.System, Path.Combine(options.Folder, "samples.csv"), stage.IsBrief ? TimeSpan.Zero : options.Length);

    private IReadOnlyList<DrillProcess> parts = [];
    private IReadOnlyList<ClockStep> clockSteps = [];
    private SoakNotes[] notes = [];

    public async Task<DrillReport> PlayAsync()
    {
        PrivateFolder.Create(options.Folder);
        File.Delete(evidenceFile);
        sampler.Begin();
        try
        {
            await StartAsync();
            await SoakAsync();
            await FinishAsync();
        }
        catch (DrillFailedException exception) when (problems.Count > 0)
        {
            // The violation is the verdict, even if the system does not recover from it.
            stage.Tell(exception.Message);
        }
        finally
        {
            using var plot = File.CreateText(Path.Combine(options.Folder, "plot.svg"));
            SoakPlot.Write(plot, sampler.Samples, stage.Faults);
        }

        var report = new SoakReport(history, sampler.Samples, problems)
        {
            IsBrief = stage.IsBrief,
            Folder = options.Folder,
            Faults = stage.Faults,
            ClockSteps = clockSteps,
            Successes = [.. notes.SelectMany(static each => each.Successes)
                .AggregateBy(static kind => kind.Key, 0L, static (sum, kind) => sum + kind.Value)],
            CompactedWatches = notes.Sum(static each => each.CompactedWatches),
            Spared = stage.System.Silos[SoakFaults.SparedOf(stage.System)],
            Restarted = stage.Restarted,
        };
        if (report.Problems().Count == 0)
        {
            await stage.DropAsync(DrillSurroundings.PrefixOf(stage.StartedAt));
        }

        return report;
    }

    private async Task StartAsync()
    {
        var rate = (double)options.Rate / stage.System.FullDatacenters.Count;
        parts = stage.StartParts(SoakPart.Name, number => new SoakSettings(number, rate, options.Seed));
        await stage.UntilWholeAsync();
        await parts[0].OrderAsync(new OpenAccountsOrder(BankOptions.Shards), stage.Stop);
        await stage.ObserveAsync(DrillSurroundings.PrefixOf(stage.StartedAt));
        await stage.UntilWholeAsync();
        await InTimeAsync("work", stage.OrderAllAsync(parts, static _ => new WorkOrder()));
        stage.Tell($"clients work in keyspace '{DrillSurroundings.PrefixOf(stage.StartedAt)}'; samples go to {options.Folder}");
    }

    private async Task SoakAsync()
    {
        await CheckAsync(0);
        sampler.Take(stage.Now / 1e9, notes, isLast: false);
        using var over = new CancellationTokenSource(stage.IsBrief ? Timeout.InfiniteTimeSpan : options.Length, stage.Time);
        var schedule = new SoakFaults(options, stage, parts);
        clockSteps = schedule.ClockSteps;
        var faults = schedule.PlayAsync(over.Token);
        try
        {
            for (var (isLast, judgeAt) = (false, GrowthPeriod); !isLast && problems.Count == 0;)
            {
                // On a slow machine, a brief round can end before each kind of work has got through.
                isLast = faults.IsCompleted && !(stage.IsBrief && faults.IsCompletedSuccessfully && HasIdleWork());
                await stage.WaitAsync(TimeSpan.FromSeconds(stage.IsBrief ? 0.5 : 5));
                await CheckAsync(notes.Min(static each => each.OldestInUse) - RestingGenerations);
                sampler.Take(stage.Now / 1e9, notes, isLast);
                if (stage.Time.GetElapsedTime(stage.StartedAt) >= judgeAt)
                {
                    judgeAt += GrowthPeriod;
                    isLast |= GrowthRule.Judge(sampler.Samples).Any(static trend => trend.Grows);
                }
            }
        }
        finally
        {
            await over.CancelAsync();
            await faults;
        }
    }

    private bool HasIdleWork() => notes.SelectMany(static each => each.Successes)
        .GroupBy(static kind => kind.Key).Any(static kind => kind.All(static count => count.Value == 0));

    private async Task FinishAsync()
    {
        await InTimeAsync("rest", stage.OrderAllAsync(parts, static _ => new RestOrder()));
        await stage.UntilWholeAsync();
        await CheckUntilAsync(0, () => notes.All(static each => each.IsAtRest), "a call has not returned, or a watch lacks a write");
        var end = RollingHistory.GenerationAt(stage.Now) + 1;
        await CheckUntilAsync(end, () => notes[0].RetiredBelow == end, "not all keys can be read and deleted");
    }

    private async Task CheckUntilAsync(long retireBelow, Func<bool> isDone, string otherwise)
    {
        for (var startedAt = stage.Time.GetTimestamp(); problems.Count == 0 && !isDone();)
        {
            if (stage.Time.GetElapsedTime(startedAt) > RestPatience)
            {
                problems.Add($"{RestPatience.TotalMinutes:0} minutes after the load, {otherwise}");
            }

            await stage.WaitAsync(RestPause);
            await CheckAsync(retireBelow);
        }
    }

    // The first process retires the generations that all have left.
    private async Task CheckAsync(long retireBelow)
    {
        var answers = stage.AskAllAsync(parts, number => new SoakNotesOrder(number == 0 ? retireBelow : 0));
        await InTimeAsync($"notes {retireBelow}", answers);
        notes = await answers;
        problems.AddRange(stage.System.FullDatacenters.Zip(notes)
            .SelectMany(pair => pair.Second.Problems.Select(problem => $"at {stage.Now / 1e9:0} s in {pair.First}, {problem}")));
        if (history.Add(notes.SelectMany(static each => each.Operations), notes[0].RetiredBelow) is var (violation, evidence))
        {
            HistoryFile.Write(evidenceFile, evidence);
            problems.Add($"the history in {evidenceFile} is not linearizable. {violation.Explain().TrimEnd()}");
        }
    }

    private async Task InTimeAsync(string what, Task orders)
    {
        try
        {
            await orders.WaitAsync(SoakClient.Patience, stage.Time, stage.Stop);
        }
        catch (TimeoutException)
        {
            throw new DrillFailedException($"clients did not carry out '{what}' within {SoakClient.Patience.TotalMinutes:0} minutes");
        }
    }
}
