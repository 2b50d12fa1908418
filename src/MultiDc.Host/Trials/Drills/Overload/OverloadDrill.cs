using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Drills.Overload;

/// <summary>The options of <c>multidc drill overload</c>.</summary>
/// <param name="Length">The length of the overload.</param>
/// <param name="Times">The load, as a multiple of what the system can serve.</param>
/// <param name="Clients">The number of clients in each datacenter while the drill measures what the system can serve.</param>
/// <param name="MemoryLimitBytes">The maximum resident memory of a silo.</param>
internal sealed record OverloadOptions(TimeSpan Length, double Times, int Clients, long MemoryLimitBytes);

/// <summary>
/// Measures what the system can serve, with a closed loop in every datacenter. Then open loops send normal load, several times the load
/// that the system can serve, and normal load again, without pauses between them.
/// </summary>
internal sealed class OverloadDrill() : Drill<OverloadOptions>(
    "overload",
    "Send several times the load that the system can serve. Checks memory, elections and rejections, and how soon normal load is served "
    + "again.")
{
    private const long MiB = 1024 * 1024;

    /// <summary>The normal load, as a share of what the system can serve.</summary>
    private const double NormalShare = 0.3;
    private const int WarmUpSeconds = 10;
    private const int CapacitySeconds = 10;
    private const int NormalSeconds = 20;

    // A brief drill warms up for so many successes, and measures for so many seconds. It ends when as many seconds are served again.
    private const int BriefSuccesses = 10_000;
    private const int BriefSeconds = 3;
    private const int BriefPatienceSeconds = 120;

    private static readonly TimeSpan SamplePeriod = TimeSpan.FromSeconds(1);

    private readonly Option<double> minutes = DurationOption.Create(
        "--minutes", "How long the overload lasts.", TimeUnit.Minutes, 5, 0.1, 1_440);
    private readonly Option<double> times = Number("--times", "The load, as a multiple of what the system can serve.", 3, 0.1, 100);

    private readonly Option<int> clients = Number(
        "--clients", "The number of clients in each datacenter, while the drill measures what the system can serve.", 256, 1, 10_000);

    private readonly Option<int> limit = Number(
        "--memory-limit", "The maximum resident memory of a silo, in MiB.", 1024, 1, 1_000_000);

    protected override IEnumerable<Option> Options => [minutes, times, clients, limit, Brief];

    protected override OverloadOptions Read(ParseResult parsed) =>
        new(TimeSpan.FromMinutes(parsed.GetValue(minutes)), parsed.GetValue(times), parsed.GetValue(clients), parsed.GetValue(limit) * MiB);

    protected override async Task<DrillReport> PlayAsync(OverloadOptions options, DrillStage stage)
    {
        await stage.UntilWholeAsync();
        await using var leaders = new PinnedLeaders(stage);
        await leaders.PinAsync();
        var floods = stage.StartParts(FloodPart.Name);
        var (step, capacitySeconds, normalSeconds) =
            stage.IsBrief ? (1, BriefSeconds, BriefSeconds) : (WarmUpSeconds, CapacitySeconds, NormalSeconds);
        for (var (spent, done) = (0, 0L); spent < WarmUpSeconds && done < BriefSuccesses; spent += step)
        {
            done += await CloseAsync(step);
        }

        var capacity = (double)await CloseAsync(capacitySeconds) / capacitySeconds;
        stage.Tell($"{options.Clients} clients in each datacenter got {capacity:n0} operations a second");

        var (normal, overload, overloadSeconds) = (capacity * NormalShare, capacity * options.Times, (int)options.Length.TotalSeconds);
        var before = await stage.UntilWholeAsync();
        FloodStage[] plan =
        [
            new(normal / floods.Count, normalSeconds),
            new(overload / floods.Count, overloadSeconds),
            stage.IsBrief ? new(normal / floods.Count, BriefPatienceSeconds, BriefSeconds) : new(normal / floods.Count, NormalSeconds),
        ];
        var end = stage.IsBrief ? "until it is served" : $"for {NormalSeconds} s";
        stage.Tell($"{normal:n0} a second for {normalSeconds} s, {overload:n0} for {overloadSeconds} s, {normal:n0} {end}");
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stage.Stop);
        var sampling = SampleAsync(stage, over.Token);
        var ofEach = await stage.AskAllAsync(floods, _ => new OpenLoopOrder(plan));
        await over.CancelAsync();
        var after = await stage.UntilWholeAsync();
        var seconds = LoadSecond.Together(ofEach);
        LoadSecond[] last = [.. seconds.Skip(normalSeconds + overloadSeconds)];
        return new OverloadReport
        {
            Options = options,
            Capacity = capacity,
            Offered = overload,
            Normal = [.. seconds.Take(normalSeconds)],
            Overload = [.. seconds.Skip(normalSeconds).Take(overloadSeconds)],
            After = stage.IsBrief ? last[..Math.Max(1, Array.FindLastIndex(last, static second => second.Begun > 0) + 1)] : last,
            ServedSecondsAfter = ofEach.Min(own => LoadSecond.CountServed(own.Skip(normalSeconds + overloadSeconds))),
            Memory = [.. (await sampling).Select(sample => sample with { At = sample.At - TimeSpan.FromSeconds(normalSeconds) })],
            Elections = after.Terms - before.Terms,
            Shards = before.Shards,
            Restarted = stage.Restarted,
        };

        async Task<long> CloseAsync(int length) =>
            LoadSecond.Together(await stage.AskAllAsync(floods, _ => new ClosedLoopOrder(options.Clients, length)))
                .Sum(static second => (long)second.Done);
    }

    private static async Task<IReadOnlyList<MemorySample>> SampleAsync(DrillStage stage, CancellationToken over)
    {
        var samples = new List<MemorySample>();
        var beganAt = stage.Time.GetTimestamp();
        while (!over.IsCancellationRequested)
        {
            samples.AddRange(stage.System.Silos.Values.SelectMany(static silos => silos)
                .Select(silo => new MemorySample(silo, stage.Time.GetElapsedTime(beganAt), stage.System.ResidentBytesOf(silo))));
            await Task.Delay(SamplePeriod, stage.Time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return samples;
    }
}
