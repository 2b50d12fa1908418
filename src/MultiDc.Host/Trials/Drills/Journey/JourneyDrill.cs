using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>The options of <c>multidc drill journey</c>.</summary>
/// <param name="Rest">How long clients work after each stage.</param>
/// <param name="Workers">The number of readers in each datacenter with clients, and also of writers.</param>
/// <param name="Seed">The seed of all random choices.</param>
internal sealed record JourneyOptions(TimeSpan Rest, int Workers, ulong Seed);

/// <summary><c>multidc drill journey</c>. It starts its own silos, so it needs no script.</summary>
internal static class JourneyDrill
{
    public const string Name = "journey";

    public static Command Create(Surroundings surroundings)
    {
        var seconds = DurationOption.Create<double>(
            "--seconds", "How long clients work after each stage.", TimeUnit.Seconds, 10, 0, 3_600);
        var workers = Number("--workers",
            "The number of readers, and the number of writers, in each datacenter that has clients.", 2, 1, 1_000);
        var seed = Number("--seed", "The seed for the random number generator.", 1UL);
        var json = new Option<bool>("--json") { Description = "Print the report as one JSON object." };
        var command = new Command(
            Name,
            "Grow a system from one silo to three silos, to three datacenters and to five, and shrink it to three, under load. The drill "
            + "runs the silos itself, on this machine.")
        { seconds, workers, seed, json };
        command.SetAction(async (parsed, stop) =>
        {
            var isJson = parsed.GetValue(json);
            JourneyOptions options = new(TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(workers), parsed.GetValue(seed));
            var report = await RunAsync(options, (isJson ? surroundings.Error : surroundings.Out).WriteLine, stop);
            if (isJson)
            {
                report.WriteJson(surroundings.Out);
            }
            else
            {
                report.Write(surroundings.Out);
            }

            return (int)(report.IsKept ? ExitCode.Done : ExitCode.Violation);
        });
        return command;
    }

    private static async Task<JourneyReport> RunAsync(JourneyOptions options, Action<string> say, CancellationToken stop)
    {
        var folder = Directory.CreateTempSubdirectory("multidc-journey-").FullName;
        JourneyReport report;
        try
        {
            using var run = new JourneyRun(options, folder, say, TimeProvider.System, stop);
            report = await run.PlayAsync();
        }
        catch (DrillFailedException exception)
        {
            throw new CommandException(ExitCode.Unavailable, $"no verdict: {exception.Message}");
        }

        if (report.IsKept)
        {
            Directory.Delete(folder, recursive: true);
        }
        else
        {
            say($"the logs, stores and histories are in {folder}");
        }

        return report;
    }
}
