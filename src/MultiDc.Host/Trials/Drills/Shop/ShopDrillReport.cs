using MultiDc.CommandLine.Output;

namespace MultiDc.Trials.Drills.Shop;

/// <summary>The result of the shop drill.</summary>
internal sealed class ShopDrillReport : DrillReport
{
    public required IReadOnlyList<string> Shops { get; init; }

    public required ShopFigures Figures { get; init; }

    public required IReadOnlyList<ShopFault> Faults { get; init; }

    /// <summary>Silos that ended themselves without a fault, and were started again.</summary>
    public required IReadOnlyList<string> Restarted { get; init; }

    public required CartFindings Findings { get; init; }

    /// <summary>
    /// True if carts and stock match the acknowledged changes, and each shop whose datacenter was killed switched to another one and
    /// returned.
    /// </summary>
    public override bool IsKept => Findings.Violations.Count == 0
        && Faults.Count > 0
        && Faults.All(fault => Figures.Of(fault.Datacenter, fault.Made) is { Left: not null, Returned: not null });

    protected override IEnumerable<string> Describe()
    {
        var all = Faults.SelectMany(FiguresOf).ToArray();
        return
        [
            .. Faults.SelectMany(fault => FiguresOf(fault).Select(Describe)
                .Prepend($"fault        {fault.Made.What}, which led {fault.Made.Shards.Count} shards")),
            .. all.Length == 0 ? [] : new[]
            {
                $"longest      {Seconds(all.Max(static f => f.Pause))} without a success by way of a shop, "
                    + $"{Seconds(all.Max(static f => f.SlowestRequest))} for one request, over {Faults.Count} faults",
            },
            .. Figures.Slowest(3).Select(static slow => $"  {slow}"),
            .. DescribeRestarted(Restarted),
            $"answers      {Figures.Answers:n0}, of which {Figures.Failures:n0} were 503 or did not come; "
                + "all of those requests were decided by a later attempt",
            $"carts        {Findings.Carts:n0} carts with {Findings.Lines:n0} lines of {Findings.Acknowledged:n0} acknowledged changes: "
                + (Findings.Violations.Count == 0
                    ? "every line is there, once, and stock and carts add up"
                    : $"{Findings.Violations.Count} VIOLATIONS"),
            .. Findings.Violations.Take(3).Select(static violation => $"  {violation}"),
        ];
    }

    protected override object ToJson() => new
    {
        Drill = "shop",
        Kept = IsKept,
        Faults = Faults.Select(fault => new
        {
            fault.Made.What,
            ShardsLed = fault.Made.Shards.Count,
            Shops = FiguresOf(fault).Select(static figures => new
            {
                figures.Shop,
                PauseBeforeSeconds = Rounded(figures.Before),
                PauseSeconds = Rounded(figures.Pause),
                HealingPauseSeconds = Rounded(figures.HealingPause),
                SlowestRequestSeconds = Rounded(figures.SlowestRequest),
                figures.Retried,
                LeftAfterSeconds = JsonLine.OrNull(figures.Left is { } left ? Rounded(left) : null),
                ReturnedAfterSeconds = JsonLine.OrNull(figures.Returned is { } returned ? Rounded(returned) : null),
            }),
        }),
        Restarted,
        Figures.Answers,
        Figures.Failures,
        Findings.Carts,
        Findings.Lines,
        Findings.Acknowledged,
        Findings.Violations,
    };

    private IEnumerable<ShopFaultFigures> FiguresOf(ShopFault fault) => Shops.Select(shop => Figures.Of(shop, fault.Made));

    private static string Describe(ShopFaultFigures figures) =>
        $"  shop {figures.Shop}   no success for at most {Seconds(figures.Pause)} "
        + $"(before: {Seconds(figures.Before)}, after healing: {Seconds(figures.HealingPause)}); "
        + $"slowest request {Seconds(figures.SlowestRequest)}, {figures.Retried} retried; {Route(figures)}";

    private static string Route(ShopFaultFigures figures) => figures switch
    {
        { Left: null } => "stayed with its datacenter",
        { Left: { } left, Returned: { } returned } =>
            $"by another datacenter after {Seconds(left)}, back {Seconds(returned)} after healing",
        { Left: { } left } => $"by another datacenter after {Seconds(left)}, DID NOT RETURN",
    };
}

/// <summary>A fault, and the datacenter that it killed.</summary>
internal sealed record ShopFault(string Datacenter, MadeFault Made);
