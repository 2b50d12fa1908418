using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>The figures of one watcher.</summary>
internal sealed record StreamFigures(string Name, long Events, int Resumed)
{
    public static StreamFigures Of(ToldStream stream) =>
        new(stream.Name, stream.Events.Sum(static events => (long)events.Length), stream.Resumed);
}

/// <summary>The result of the watch-churn drill.</summary>
internal sealed class ChurnReport : DrillReport
{
    public required ChurnOptions Options { get; init; }

    public required int Shards { get; init; }

    /// <summary>How often a leader handed over its leadership on request.</summary>
    public required int LeaderChanges { get; init; }

    /// <summary>The number of all changes of term, including those after kills.</summary>
    public required ulong Elections { get; init; }

    /// <summary>Silos that ended themselves and were started again.</summary>
    public required IReadOnlyList<string> Restarted { get; init; }

    /// <summary>The time from the start of the drill to the start of the churn.</summary>
    public required TimeSpan From { get; init; }

    /// <summary>The time from the start of the drill to the end of the churn.</summary>
    public required TimeSpan To { get; init; }

    public required IReadOnlyList<ChurnWrites> Writes { get; init; }

    public required IReadOnlyList<StreamFigures> Streams { get; init; }

    public required StreamComparison Differences { get; init; }

    /// <summary>The number of acknowledged writes in each second of the churn.</summary>
    public IReadOnlyList<long> AppliedBySecond
    {
        get
        {
            var bySecond = Writes.SelectMany(static writes => writes.AppliedBySecond)
                .ToLookup(static second => second[0], static second => second[1]);
            var (first, behind) = ((int)From.TotalSeconds + 1, (int)To.TotalSeconds);
            return [.. Enumerable.Range(first, Math.Max(behind - first, 1)).Select(second => bySecond[second].Sum())];
        }
    }

    protected override int MostProblemsShown => 10;

    protected override string? Weakness => AppliedBySecond.Average() is var average && average < Options.LeastRate
        ? $"only {average:n0} writes a second were acknowledged, of {Options.LeastRate:n0}"
        : null;

    public override IReadOnlyList<string> Problems()
    {
        var problems = new List<string>(Differences.Differences);
        if (Writes.Sum(static writes => writes.Broken) is > 0 and var broken)
        {
            problems.Add($"{broken:n0} writes ended in an exception");
        }

        return problems;
    }

    protected override IEnumerable<string> Describe()
    {
        var applied = AppliedBySecond;
        return
        [
            $"churn        {LeaderChanges} changes of leader and {Options.Kills} silos killed within {(To - From).TotalSeconds:0} s; "
                + $"{Elections} changes of term over {Shards} shards",
            .. DescribeRestarted(Restarted),
            $"writes       {applied.Average():n0}/s acknowledged on average while it lasted, "
                + $"{applied.Order().ElementAt(applied.Count / 20):n0}/s in the 5th percentile of seconds, "
                + $"{applied.Min():n0} in the worst; "
                + $"{Acknowledged:n0} in all, {Unknown:n0} unknown, {Rejected:n0} rejected",
            .. Streams.Select(static stream => $"watcher      {stream.Name}: {stream.Events:n0} events, resumed {stream.Resumed:n0} times"),
            $"compared     {Differences.Compared:n0} events with the log: "
                + (Differences.Differences.Count == 0
                    ? "the same, none missing, none twice"
                    : $"{Differences.Differences.Count} DIFFERENCES"),
        ];
    }

    protected override object ToJson() => new
    {
        Drill = "watch-churn",
        Kept = IsKept,
        Problems = (string[])[.. Problems(), .. Weakness is { } weakness ? [$"{weakness}: the trial is too weak"] : Array.Empty<string>()],
        LeaderChanges,
        Options.Kills,
        Elections,
        Seconds = Math.Round((To - From).TotalSeconds, 1),
        WritesPerSecond = Math.Round(AppliedBySecond.Average(), 1),
        LeastWritesInASecond = AppliedBySecond.Min(),
        Writes = Acknowledged,
        Unknown,
        Rejected,
        ComparedEvents = Differences.Compared,
        Differences = Differences.Differences.Count,
    };

    private long Acknowledged => Writes.Sum(static writes => writes.AppliedBySecond.Sum(static second => second[1]));

    private long Unknown => Writes.Sum(static writes => writes.Unknown);

    private long Rejected => Writes.Sum(static writes => writes.Rejected);

}
