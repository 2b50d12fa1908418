namespace MultiDc.Trials.Drills.Gray;

/// <summary>Judges a result by the conditions that docs/reference/drills.md lists. Each problem begins with its condition's name.</summary>
internal static class GrayConditions
{
    private const int MaxSettledMs = 300;
    private const int MaxEverywhereMs = 3_100;
    private const int EverywhereDelayMs = 700;
    private const int MaxGapSeconds = 3;
    private const int MaxNewTerms = 2;
    private const int MaxNamingSeconds = 10;
    private const int ClearlyDegradedMs = 200;
    private const int MaxGrainOutageSeconds = 20;
    private const double LeastShareOfCapacity = 0.7;

    public static IEnumerable<string> FindProblems(GrayResult result)
    {
        var problems = result.Cause switch
        {
            { IsOverload: true } => Label("overload", [.. OfOverload(result.Writers!, result.Overload!), .. OfLeases(result)]),
            { Kind: GrayKind.Bulk } => Label("condition 3", [.. OfLosses(result), .. OfDelays(result), .. OfBulkRate(result)]),
            { Victim: null } => Label("condition 2", [.. OfLosses(result), .. OfEqualSlowness(result)]),
            _ => Label("condition 1", [.. OfLosses(result), .. OfDelays(result)]).Concat(Label("condition 4", OfDetection(result))),
        };
        if (result.Grains?.SickOutage is { Seconds: > MaxGrainOutageSeconds } outage)
        {
            problems = problems.Append($"grains: a grain of {result.Cause.Victim} did not answer for {outage.Seconds:0.0} s");
        }

        if (result.ReadBack.Lost > 0)
        {
            problems = problems.Append($"safety: {result.ReadBack.Lost} acknowledged puts were absent or different when they were read");
        }

        return problems;
    }

    private static IEnumerable<string> Label(string name, IEnumerable<string> problems) => problems.Select(each => $"{name}: {each}");

    private static Dictionary<string, CallFigures> CallsOf(GrayResult result)
    {
        var calls = new Dictionary<string, CallFigures> { ["puts"] = result.Puts, ["gets"] = result.Gets };
        if (result.Grains is { } grains)
        {
            calls["local grain calls"] = grains.Local;
        }

        return calls;
    }

    private static IEnumerable<string> OfLosses(GrayResult result) => [.. OfFailures(result), .. OfLeases(result)];

    private static IEnumerable<string> OfFailures(GrayResult result)
    {
        foreach (var (name, calls) in CallsOf(result).Where(static each => each.Value.Failed > 0))
        {
            yield return $"{calls.Failed} of {calls.Calls} {name} failed; the first: {calls.FirstFailure}";
        }
    }

    private static IEnumerable<string> OfLeases(GrayResult result)
    {
        if (result.Grains is { LostLeases: > 0 } grains)
        {
            yield return $"healthy application silos lost {grains.LostLeases} leases";
        }
    }

    private static IEnumerable<string> OfDelays(GrayResult result)
    {
        if (result.Puts.GapSeconds > MaxGapSeconds)
        {
            yield return $"a datacenter completed no put for {result.Puts.GapSeconds:0.00} s (limit {MaxGapSeconds})";
        }

        foreach (var (name, calls) in CallsOf(result).Where(static each => each.Value.SettledP90Ms > MaxSettledMs))
        {
            yield return $"the p90 of {name} after {GrayWindow.SettlingSeconds} s is {calls.SettledP90Ms} ms (limit {MaxSettledMs})";
        }

        if (result.Leaders.NewTermsPerShard > MaxNewTerms)
        {
            yield return $"shards average {result.Leaders.NewTermsPerShard:0.00} new terms (limit {MaxNewTerms})";
        }
    }

    private static IEnumerable<string> OfEqualSlowness(GrayResult result)
    {
        if (result.Leaders.NewTermsPerShard > 0)
        {
            yield return $"shards average {result.Leaders.NewTermsPerShard:0.00} new terms, although no datacenter is better";
        }

        var limit = MaxEverywhereMs * Math.Max(result.Cause.DelayMs, EverywhereDelayMs) / EverywhereDelayMs;
        if (result.Puts.SettledP90Ms > limit)
        {
            yield return $"the p90 of puts is {result.Puts.SettledP90Ms} ms (limit {limit})";
        }
    }

    private static IEnumerable<string> OfBulkRate(GrayResult result)
    {
        if (result.Writers!.MbitPerSecond * 1_000 < result.Cause.Kbit / 2.0)
        {
            yield return $"the writers stored {result.Writers.MbitPerSecond:0.0} Mbit/s, which is less than half of the link's rate";
        }
    }

    private static IEnumerable<string> OfDetection(GrayResult result)
    {
        if (result.Seconds >= MaxNamingSeconds && MustBeNamed(result) && result.NamedAfterSeconds is null or > MaxNamingSeconds)
        {
            yield return $"status did not call {result.Cause.Victim} degraded within {MaxNamingSeconds} s";
        }

        // These are the accepted gaps, plus half a second, because the time between two puts limits the precision.
        int? limit = result.Cause.Kind switch
        {
            GrayKind.Kill => 1,
            GrayKind.HungDisk => 2,
            _ => null,
        };
        if (result.Puts.GapSeconds > limit)
        {
            yield return $"writes paused for {result.Puts.GapSeconds:0.00} s (limit {limit})";
        }
    }

    // A mild fault need not be reported, unless it has driven the leaders away.
    private static bool MustBeNamed(GrayResult result) => result.Cause switch
    {
        { Kind: GrayKind.None or GrayKind.Kill or GrayKind.FullDisk } => false,
        { Kind: GrayKind.CutLink or GrayKind.ClientsCut or GrayKind.IncomingHang } => false,
        { PeriodMs: 0 } and ({ Kind: GrayKind.HungDisk } or { DelayMs: >= ClearlyDegradedMs }) => true,
        _ => result.Cause.Victim == GrayFault.Leading && result.Leaders.Places[GrayFault.Leading] == 0,
    };

    private static IEnumerable<string> OfOverload(WriterFigures writers, OverloadFigures overload)
    {
        if (writers.MbitPerSecond <= LeastShareOfCapacity * overload.CapacityMbitPerSecond)
        {
            yield return $"the writers stored {writers.MbitPerSecond:0.0} Mbit/s, of a capacity of {overload.CapacityMbitPerSecond:0.0}";
        }

        if (overload.P90AfterMs > (2 * overload.P90BeforeMs) + 50)
        {
            yield return $"the p90 of puts is still {overload.P90AfterMs} ms after 10 s, and was {overload.P90BeforeMs} ms before";
        }
    }
}
