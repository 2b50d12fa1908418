namespace MultiDc.Trials.Drills.Overload;

/// <summary>The resident memory of a silo at one time.</summary>
/// <param name="Silo">The silo.</param>
/// <param name="At">The time since the overload began. Negative if it was before.</param>
/// <param name="Bytes">The memory. 0 if the process did not run.</param>
internal sealed record MemorySample(string Silo, TimeSpan At, long Bytes);

/// <summary>The result of the overload drill.</summary>
internal sealed class OverloadReport : DrillReport
{
    /// <summary>The name of a failure that was an exception instead of a result.</summary>
    public const string Untyped = "exception";

    /// <summary>The name of a rejection that does not say when to try again.</summary>
    public const string WithoutHint = "without a hint";

    /// <summary>The system must serve normal load again within this time.</summary>
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(5);

    /// <summary>The memory in the second half of the overload may be this many times that of the first half.</summary>
    private const double GreatestGrowth = 1.2;
    private const long MiB = 1024 * 1024;
    private const long GrowthAllowance = 64 * MiB;

    public required OverloadOptions Options { get; init; }

    /// <summary>What the system served in the closed loop, in operations per second.</summary>
    public required double Capacity { get; init; }

    /// <summary>The load of the overload, in operations per second.</summary>
    public required double Offered { get; init; }

    /// <summary>The seconds of normal load before the overload.</summary>
    public required IReadOnlyList<LoadSecond> Normal { get; init; }

    public required IReadOnlyList<LoadSecond> Overload { get; init; }

    /// <summary>The seconds of normal load after the overload.</summary>
    public required IReadOnlyList<LoadSecond> After { get; init; }

    /// <summary>How many of these seconds were served, however slowly, in the datacenter with the fewest.</summary>
    public int? ServedSecondsAfter { get; init; }

    public required IReadOnlyList<MemorySample> Memory { get; init; }

    public required ulong Elections { get; init; }

    public required int Shards { get; init; }

    /// <summary>Silos that ended themselves and were started again.</summary>
    public required IReadOnlyList<string> Restarted { get; init; }

    /// <summary>How long it took until the system served normal load as before. Null if it never did.</summary>
    public TimeSpan? RecoveredAfter => Enumerable.Range(0, Math.Max(After.Count - 1, 0))
        .Where(seconds => IsNormal([.. After.Skip(seconds)]))
        .Select(static seconds => (TimeSpan?)TimeSpan.FromSeconds(seconds))
        .FirstOrDefault();

    /// <summary>Describes the violations.</summary>
    public override IReadOnlyList<string> Problems()
    {
        var problems = new List<string>();
        if (Elections > 0)
        {
            problems.Add($"{Elections} elections");
        }

        if (Restarted.Count > 0)
        {
            problems.Add($"{string.Join(", ", Restarted)} ended by themselves");
        }

        problems.AddRange(Failures([.. Normal, .. Overload, .. After]).Keys
            .Where(static kind =>
                kind.StartsWith(Untyped, StringComparison.Ordinal) || kind.EndsWith(WithoutHint, StringComparison.Ordinal))
            .Select(static kind => $"callers were told '{kind}'"));
        if (Unanswered > 0)
        {
            problems.Add($"{Unanswered:n0} operations were never answered");
        }

        foreach (var silo in Silos)
        {
            var (early, late) = (MedianBytes(silo, 0.25, 0.5), MedianBytes(silo, 0.75, 1));
            if (GreatestBytes(silo) > Options.MemoryLimitBytes)
            {
                problems.Add($"{silo} took {GreatestBytes(silo) / MiB:n0} MiB");
            }
            else if (late > (early * GreatestGrowth) + GrowthAllowance)
            {
                problems.Add($"{silo} grew from {early / MiB:n0} to {late / MiB:n0} MiB while the overload lasted");
            }
        }

        if (RecoveredAfter is not { } recovered || recovered > RecoveryLimit)
        {
            problems.Add(RecoveredAfter is { } late
                ? $"normal load was served as before only after {late.TotalSeconds:0} s"
                : "normal load was never served as before");
        }

        return problems;
    }

    protected override IEnumerable<string> Describe()
    {
        var times = Overload.Sum(static second => (double)second.Begun) / Overload.Count / Capacity;
        return
        [
            $"capacity     {Capacity:n0} operations/s, half of them writes, "
                + $"in a closed loop of {Options.Clients} clients in each datacenter",
            $"normal       {Describe(Normal)}",
            $"overload     {Offered:n0}/s for {Overload.Count} s, {times:0.0} times the capacity in fact: {Describe(Overload)}",
            .. DescribeFailures(Overload),
            $"after        {Describe(After)}; "
                + (RecoveredAfter is { } recovered ? $"as before after {recovered.TotalSeconds:0} s" : "never as before"),
            .. DescribeFailures(After),
            .. Silos.Select(silo =>
                $"memory       {silo}: {MedianBytes(silo, -1, 0) / MiB:n0} MiB before; in the quarters of the overload "
                + $"{string.Join(", ", QuartersOf(silo).Select(static bytes => $"{bytes / MiB:n0}"))}; "
                + $"at most {GreatestBytes(silo) / MiB:n0}, of {Options.MemoryLimitBytes / MiB:n0}"),
            $"elections    {Elections} over {Shards} shards",
        ];
    }

    protected override object ToJson() => new
    {
        Drill = "overload",
        Kept = IsKept,
        Problems = Problems(),
        Capacity = Math.Round(Capacity),
        Normal = FiguresOf(Normal),
        Overload = FiguresOf(Overload),
        After = FiguresOf(After),
        Unanswered,
        ServedSecondsAfter,
        RecoveredAfterSeconds = RecoveredAfter?.TotalSeconds,
        Memory = Silos.Select(silo => new
        {
            silo,
            Before = MedianBytes(silo, -1, 0),
            Quarters = QuartersOf(silo),
            Greatest = GreatestBytes(silo),
        }),
        Elections,
    };

    /// <summary>True if nearly all operations succeeded, and were hardly slower than before the overload.</summary>
    private bool IsNormal(IReadOnlyList<LoadSecond> seconds)
    {
        return seconds.Sum(static second => (double)second.Done)
                >= LoadSecond.LeastDone * seconds.Sum(static second => (double)second.Begun)
            && LoadSecond.PercentileMs(seconds, 99) <= (2 * LoadSecond.PercentileMs(Normal, 99)) + 50;
    }

    private long Unanswered => new[] { Normal, Overload, After }.SelectMany(static seconds => seconds)
        .Sum(static second => second.Begun - second.Done - (long)second.Failures.Values.Sum());

    private string[] Silos => [.. Memory.Select(static sample => sample.Silo).Distinct().Order(StringComparer.Ordinal)];

    private long GreatestBytes(string silo) => Memory.Where(sample => sample.Silo == silo).Max(static sample => sample.Bytes);

    /// <summary>The median memory between two times, which are in lengths of the overload.</summary>
    private long MedianBytes(string silo, double from, double to)
    {
        var (beganAt, endedAt) = (TimeSpan.FromSeconds(from * Overload.Count), TimeSpan.FromSeconds(to * Overload.Count));
        var sizes = Memory.Where(sample => sample.Silo == silo && sample.At >= beganAt && sample.At < endedAt)
            .Select(static sample => sample.Bytes)
            .Order()
            .ToArray();
        return sizes.Length == 0 ? 0 : sizes[sizes.Length / 2];
    }

    private static SortedDictionary<string, long> Failures(IEnumerable<LoadSecond> seconds)
    {
        var all = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var (kind, count) in seconds.SelectMany(static second => second.Failures))
        {
            all[kind] = all.GetValueOrDefault(kind) + count;
        }

        return all;
    }

    private static IEnumerable<string> DescribeFailures(IEnumerable<LoadSecond> seconds) =>
        Failures(seconds).Select(static failure => $"  {failure.Key,-36} {failure.Value,12:n0}");

    private static string Describe(IReadOnlyList<LoadSecond> seconds) =>
        $"{seconds.Average(static second => second.Begun):n0}/s begun, {seconds.Average(static second => second.Done):n0}/s done, "
        + $"p50 {LoadSecond.PercentileMs(seconds, 50):0.0} ms, p99 {LoadSecond.PercentileMs(seconds, 99):0.0} ms";

    private static object FiguresOf(IReadOnlyList<LoadSecond> seconds) => new
    {
        Seconds = seconds.Count,
        Begun = seconds.Sum(static second => (long)second.Begun),
        Done = seconds.Sum(static second => (long)second.Done),
        P50Ms = LoadSecond.PercentileMs(seconds, 50),
        P99Ms = LoadSecond.PercentileMs(seconds, 99),
        Failures = Failures(seconds),
    };

    private IEnumerable<long> QuartersOf(string silo) =>
        Enumerable.Range(0, 4).Select(quarter => MedianBytes(silo, quarter / 4.0, (quarter + 1) / 4.0));
}
