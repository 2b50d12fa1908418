using System.CommandLine;
using System.Diagnostics;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>The options of <c>multidc drill stuck-watcher</c>.</summary>
/// <param name="Watchers">The number of healthy watchers, over all datacenters.</param>
/// <param name="Turns">How often to measure with the stuck watcher, and how often without it.</param>
/// <param name="TurnLength">The length of each measurement.</param>
/// <param name="Rate">Writes per second, over all datacenters.</param>
/// <param name="MaxRatio">The maximum delay with the stuck watcher, as a multiple of the delay without it.</param>
internal sealed record StuckOptions(int Watchers, int Turns, TimeSpan TurnLength, int Rate, double MaxRatio);

/// <summary>
/// Measures the delay of the watchers in every datacenter, in turn without and with a stuck watcher. That one stops taking batches, and
/// then its process is paused, so that nothing is read from its connections either.
/// </summary>
internal sealed class StuckDrill() : Drill<StuckOptions>(
    "stuck-watcher",
    "Let one watcher hang, and check that it does not slow down a thousand others.")
{
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(3);

    private readonly Option<int> watchers = Number(
        "--watchers", "The number of healthy watchers, across all datacenters.", 1_000, 1, 100_000);

    private readonly Option<int> turns = Number(
        "--turns", "The number of measurements with the stuck watcher, and the number without it.", 5, 1, 100);

    private readonly Option<double> seconds = DurationOption.Create<double>(
        "--seconds", "The duration of each measurement.", TimeUnit.Seconds, 10, 1, 3_600);
    private readonly Option<int> rate = Number("--rate",
        "The total number of writes to start per second, across all datacenters.", 40, 1, 100_000);

    private readonly Option<double> ratio = Number(
        "--max-ratio", "The maximum p99 delay with the stuck watcher, as a multiple of the p99 delay without it.", 1.5);

    protected override IEnumerable<Option> Options => [watchers, turns, seconds, rate, ratio];

    protected override StuckOptions Read(ParseResult parsed) => new(
        parsed.GetValue(watchers),
        parsed.GetValue(turns),
        TimeSpan.FromSeconds(parsed.GetValue(seconds)),
        parsed.GetValue(rate),
        parsed.GetValue(ratio));

    protected override async Task<DrillReport> PlayAsync(StuckOptions options, DrillStage stage)
    {
        await stage.UntilWholeAsync();
        var parts = stage.StartParts(CrowdPart.Name);
        var stuck = stage.StartPart(stage.System.FullDatacenters[0], CrowdPart.Name);
        await stage.OrderAllAsync(parts, i => new StartCrowdOrder(ShareOf(options.Watchers, i, parts.Count)));
        await stage.OrderAllAsync(parts, _ => new FeedCrowdOrder((double)options.Rate / parts.Count));
        stage.Tell($"{options.Watchers:n0} watchers and {options.Rate:n0} writes a second, in {parts.Count} datacenters");
        await stage.WaitAsync(Settle * 2);
        var turns = new List<StuckTurn>();
        for (var turn = 0; turn < options.Turns; turn++)
        {
            // Change the order each time, so that a slow change of the machine's speed does not look like a difference.
            var isStuckFirst = turn % 2 == 1;
            turns.Add(await TurnAsync(isStuckFirst));
            turns.Add(await TurnAsync(!isStuckFirst));
        }

        return new StuckReport { Options = options, Turns = turns };

        async Task<StuckTurn> TurnAsync(bool isStuck)
        {
            if (isStuck)
            {
                await stuck.OrderAsync(new StickOrder(), stage.Stop);
                await SignalAsync("STOP", stuck.Id);
            }

            await stage.WaitAsync(Settle);
            await stage.OrderAllAsync(parts, static _ => new ResetDelaysOrder());
            await stage.WaitAsync(options.TurnLength);
            var told = await stage.AskAllAsync(parts, static _ => new CollectDelaysOrder());
            if (isStuck)
            {
                await SignalAsync("CONT", stuck.Id);
                await stuck.OrderAsync(new LoosenOrder(), stage.Stop);
            }

            var result = StuckTurn.Of(isStuck, [.. told.SelectMany(static delays => delays)]);
            stage.Tell($"{(isStuck ? "with" : "without")} the stuck one: "
                + $"p50 {result.P50Ms:0.0} ms, p99 {result.P99Ms:0.0} ms of {result.Deliveries:n0}");
            return result;
        }
    }

    private static async Task SignalAsync(string signal, int process)
    {
        using var kill = Process.Start("kill", [$"-{signal}", $"{process}"]);
        await kill.WaitForExitAsync();
    }
}
