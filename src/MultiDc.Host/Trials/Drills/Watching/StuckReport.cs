using MultiDc.Trials.Drills.Overload;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>The delays of the healthy watchers in one measurement.</summary>
/// <param name="IsStuck">True if there was a stuck watcher.</param>
/// <param name="Deliveries">The number of events that reached the healthy watchers.</param>
/// <param name="P50Ms">The median time from the start of a write to its event.</param>
/// <param name="P99Ms">The 99th percentile of that time.</param>
internal sealed record StuckTurn(bool IsStuck, long Deliveries, double P50Ms, double P99Ms)
{
    /// <param name="isStuck">True if there was a stuck watcher.</param>
    /// <param name="delays">Delays in tenths of a millisecond, each with the number of events that took so long.</param>
    public static StuckTurn Of(bool isStuck, IReadOnlyList<long[]> delays)
    {
        var all = new LoadSecond { Begun = 0, Done = 0, Failures = new Dictionary<string, int>(), Latencies = delays };
        return new(isStuck, delays.Sum(static delay => delay[1]), LoadSecond.PercentileMs([all], 50), LoadSecond.PercentileMs([all], 99));
    }
}

/// <summary>The result of the stuck-watcher drill.</summary>
internal sealed class StuckReport : DrillReport
{
    public required StuckOptions Options { get; init; }

    public required IReadOnlyList<StuckTurn> Turns { get; init; }

    public double P99WithoutMs => MedianP99Ms(isStuck: false);

    public double P99WithMs => MedianP99Ms(isStuck: true);

    public double Ratio => P99WithoutMs > 0 ? P99WithMs / P99WithoutMs : double.PositiveInfinity;

    /// <summary>True if the healthy watchers got events, and hardly later than without the stuck one.</summary>
    public override bool IsKept => Weakness is null && Turns.All(static turn => turn.Deliveries > 0) && Ratio <= Options.MaxRatio;

    protected override string? Weakness => Turns.Count == 0 || Turns.Any(static turn => turn is { IsStuck: false, Deliveries: 0 })
        ? "the watchers got no events even without the stuck one"
        : null;

    protected override IEnumerable<string> Describe() =>
    [
        $"deliveries   {Turns.Sum(static turn => turn.Deliveries):n0} to {Options.Watchers:n0} healthy watchers "
            + $"in {Turns.Count} turns of {Options.TurnLength.TotalSeconds:0.#} s",
        DescribeTurns("without  ", isStuck: false),
        DescribeTurns("with     ", isStuck: true),
        $"ratio        {Ratio:0.00}, of at most {Options.MaxRatio:0.##}",
    ];

    protected override object ToJson() => new
    {
        Drill = "stuck-watcher",
        Kept = IsKept,
        Options.Watchers,
        P99WithoutMs,
        P99WithMs,
        Ratio = double.IsFinite(Ratio) ? Math.Round(Ratio, 3) : -1,
        Turns = Turns.Select(static turn => new { Stuck = turn.IsStuck, turn.Deliveries, turn.P50Ms, turn.P99Ms }),
    };

    private string DescribeTurns(string how, bool isStuck)
    {
        var turns = Turns.Where(turn => turn.IsStuck == isStuck).ToArray();
        return $"{how}    the stuck one: p99 {MedianP99Ms(isStuck):0.0} ms, "
            + $"the median of {string.Join(", ", turns.Select(static turn => $"{turn.P99Ms:0.0}"))}; "
            + $"p50 {Median(turns.Select(static turn => turn.P50Ms)):0.0} ms";
    }

    private double MedianP99Ms(bool isStuck) => Median(Turns.Where(turn => turn.IsStuck == isStuck).Select(static turn => turn.P99Ms));

    private static double Median(IEnumerable<double> values) => values.Order().ToArray() is { Length: > 0 } all ? all[all.Length / 2] : 0;
}
