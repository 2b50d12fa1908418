namespace MultiDc.Trials.Drills.Gray;

/// <summary>The result of <c>multidc drill gray</c>.</summary>
/// <param name="results">A result for each fault and system.</param>
/// <param name="grainProblems">What is wrong with the history of the grains, which would reveal a second activation.</param>
internal sealed class GrayReport(IReadOnlyList<GrayResult> results, IReadOnlyList<string> grainProblems) : DrillReport
{
    private const string Absent = "-";

    private static readonly (string Title, Func<GrayResult, string?> Cell)[] Columns =
    [
        ("FAULT", static result => result.Fault),
        ("SYSTEM", static result => result.System),
        ("PUTS", static result => Latencies(result.Puts)),
        ("GETS", static result => Latencies(result.Gets)),
        ("GRAINS", static result => Latencies(result.Grains?.Local)),
        ("FAILED", Failures),
        ("GAP", static result => $"{result.Puts.GapSeconds:0.0}"),
        ("LEADERS", static result => string.Join('/', result.Leaders.Places.Values)),
        ("TERMS", static result => $"{result.Leaders.NewTermsPerShard:0.0}"),
        ("LEASES", static result => result.Grains?.LostLeases.ToString()),
        ("OUTAGE", static result => Outage(result.Grains?.SickOutage)),
        ("NAMED", static result => result.NamedAfterSeconds?.ToString("0.0")),
        ("MBIT/S", Throughput),
        ("VERDICT", VerdictOf),
    ];

    /// <summary>Describes a result in one line, for the progress of a long run.</summary>
    public static string Summarize(GrayResult result) => string.Join(
        ", ", Columns.Where(column => column.Cell(result) is not null).Select(column => $"{column.Title.ToLower()} {column.Cell(result)}"));

    public override IReadOnlyList<string> Problems() =>
        [.. results.SelectMany(static result => result.Problems.Select(problem => $"{result.Fault}: {problem}")), .. grainProblems];

    protected override IEnumerable<string> Describe()
    {
        string[][] rows =
        [
            [.. Columns.Select(static column => column.Title)],
            .. results.Select(static result => Columns.Select(column => column.Cell(result) ?? Absent).ToArray()),
        ];
        int[] widths = [.. Enumerable.Range(0, Columns.Length).Select(column => rows.Max(row => row[column].Length))];
        var read = ReadBack.Sum([.. results.Select(static result => result.ReadBack)]);
        return
        [
            .. rows.Select(row => string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd()),
            "",
            $"latencies    p50/p90 after {GrayWindow.SettlingSeconds} s/p99 in ms, in the healthy datacenters; other times are in seconds",
            $"read back    {read.Checked:n0} acknowledged puts, of which {read.Lost:n0} were lost",
        ];
    }

    protected override object ToJson() => new { Drill = "gray", Kept = IsKept, Problems = Problems(), Results = results };

    private static string? Latencies(CallFigures? calls) =>
        calls is null ? null : $"{Latency(calls.P50Ms)}/{Latency(calls.SettledP90Ms)}/{Latency(calls.P99Ms)}";

    private static string Latency(int? milliseconds) => milliseconds switch
    {
        null => Absent,
        GrayWindow.TimeoutSeconds * 1_000 => "fail",
        _ => $"{milliseconds}",
    };

    private static string Failures(GrayResult result)
    {
        CallFigures?[] all = [result.Puts, result.Gets, result.Grains?.Local];
        return $"{all.Sum(static calls => calls?.Failed)} of {all.Sum(static calls => calls?.Calls)}";
    }

    private static string? Outage(GrainOutage? outage) =>
        outage is { LastedToEnd: true } ? $">{outage.Seconds:0.0}" : outage?.Seconds.ToString("0.0");

    private static string? Throughput(GrayResult result) => result.Overload is { } overload
        ? $"{result.Writers!.MbitPerSecond:0.0} of {overload.CapacityMbitPerSecond:0.0}"
        : result.Writers?.MbitPerSecond.ToString("0.0");

    private static string? VerdictOf(GrayResult result) => result switch
    {
        { System: not MultiDcStore.Name } => null,
        { Problems.Count: 0 } => "ok",
        _ => "MISSED",
    };
}
