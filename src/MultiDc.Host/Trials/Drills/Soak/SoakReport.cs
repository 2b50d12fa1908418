using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>The result of the soak.</summary>
internal sealed class SoakReport(RollingHistory history, IReadOnlyList<Sample> samples, IReadOnlyList<string> problems) : DrillReport
{
    private readonly IReadOnlyList<Trend> trends = GrowthRule.Judge(samples);
    private readonly double minutes = samples is [var first, .., var last] ? (last.Seconds - first.Seconds) / 60 : 0;

    public required string Folder { get; init; }

    public required IReadOnlyList<MadeFault> Faults { get; init; }

    /// <summary>How often each kind of work got through.</summary>
    public required IReadOnlyList<KeyValuePair<string, long>> Successes { get; init; }

    /// <summary>The silos that the drill has never stopped.</summary>
    public required IReadOnlyList<string> Spared { get; init; }

    public IReadOnlyList<string> Restarted { get; init; } = [];

    public IReadOnlyList<ClockStep> ClockSteps { get; init; } = [];

    public int CompactedWatches { get; init; }

    /// <summary>True if nobody has asked for a verdict on growth.</summary>
    public bool IsBrief { get; init; }

    protected override string? Weakness =>
        history.UndecidedKeys > 0 ? $"the history of {history.UndecidedKeys} keys is undecided"
        : Successes.FirstOrDefault(static kind => kind.Value == 0).Key is { } idle ? $"no {idle} got through"
        : IsGrowthJudged || IsBrief ? null
        : TooShort;

    private static string TooShort => $"too short to judge growth, which takes {GrowthRule.LeastMinutes} minutes of samples";

    private bool IsGrowthJudged => Spared.All(silo => trends.Any(trend => trend.Of == silo && trend.Measure == Measure.MemoryMiB));

    public override IReadOnlyList<string> Problems() =>
    [
        .. problems,
        .. Spared.Intersect(Restarted).Select(static silo => $"{silo} has ended by itself"),
        .. trends.Where(static trend => trend.Grows).Select(static trend => $"growth without more data: {trend}"),
    ];

    protected override IEnumerable<string> Describe() =>
    [
        $"length       {minutes:0.0} minutes",
        .. Faults.CountBy(static fault => fault.What).Select(static fault => $"fault        {fault.Value} x {fault.Key}"),
        $"clocks       {DescribeClocks()}",
        $"history      {Count(OperationResult.Ok):n0} ok, {Count(OperationResult.Fail):n0} failed, "
            + $"{Count(OperationResult.Unknown):n0} unknown; at most {history.MostHeld:n0} in memory",
        $"work         {string.Join(", ", Successes.Select(static kind => $"{kind.Value:n0} {kind.Key}"))}",
        $"watches      {CompactedWatches} fell too far behind, and began anew",
        .. trends.Select(static trend => $"floors       {trend}"),
        $"growth       {(trends.Any(static trend => trend.Grows) ? "YES" : IsGrowthJudged ? "none" : TooShort)}",
        $"files        samples.csv and plot.svg in {Folder}",
        .. DescribeRestarted(Restarted),
    ];

    protected override object ToJson() => new
    {
        Drill = "soak",
        Kept = IsKept,
        Problems = Problems(),
        Weakness,
        Minutes = Math.Round(minutes, 1),
        Faults = Faults.Select(static fault => new
        {
            fault.What, FromSeconds = Math.Round(fault.BeganAt / 1e9, 1), ToSeconds = Math.Round(fault.HealedAt / 1e9, 1),
        }),
        ClockSteps = ClockSteps.Select(static step => new { step.Datacenter, step.OffsetSeconds, step.Successes }),
        History = new
        {
            Ok = Count(OperationResult.Ok), Fail = Count(OperationResult.Fail), Unknown = Count(OperationResult.Unknown), history.MostHeld,
        },
        Work = Successes.Select(static kind => new { Kind = kind.Key, Successes = kind.Value }),
        CompactedWatches,
        GrowthJudged = IsGrowthJudged,
        Trends = trends.Select(static trend => new
        {
            trend.Of,
            Measure = $"{trend.Measure}",
            Floors = trend.Floors.Select(static floor => Math.Round(floor, 1)),
            PerHour = Math.Round(trend.PerHour, 1),
            trend.Grows,
        }),
        Folder,
        Restarted,
    };

    private string DescribeClocks()
    {
        if (ClockSteps.Count == 0)
        {
            return "no clock was stepped; that requires 'local.sh up --clocks' and a full round of faults";
        }

        var ahead = ClockSteps.Count(static step => step.OffsetSeconds > 0);
        var fewest = ClockSteps.Min(static step => step.Successes);
        return $"{ahead} x ahead, {ClockSteps.Count - ahead} x behind; at least {fewest:n0} successes during each";
    }

    private long Count(OperationResult result) => history.Checked.GetValueOrDefault(result);
}
