using System.Diagnostics;
using MultiDc.Trials.Drills.Applications;

namespace MultiDc.Trials.Drills.GlobalGrains;

/// <summary>The result of <c>multidc drill grains</c>.</summary>
internal sealed class GrainsReport(GrainHistory history, IReadOnlyList<ClusterFault> faults) : DrillReport
{
    private readonly string[] problems = [.. history.FindProblems()];

    /// <summary>The kinds of calls that the load makes.</summary>
    public string[] Kinds { get; init; } = ["get", "increment", "transfer", "audit", "append", "list"];

    protected override string? Weakness
    {
        get
        {
            if (Kinds.FirstOrDefault(kind => !history.Answered(kind).Any()) is { } missing)
            {
                return $"no {missing} has succeeded";
            }

            // A short run may have made no cached reads.
            var hasTried = history.Calls.Any(static call => call.Kind == GrainHistory.CachedGet);
            return hasTried && CacheHits == 0 ? "no read was answered from a cache" : null;
        }
    }

    private int CachedReads => history.Answered(GrainHistory.CachedGet).Count();

    private int CacheHits => history.Answered(GrainHistory.Hit).Count();

    private int Failures => history.Calls.Count(static call => call.End is null);

    public override IReadOnlyList<string> Problems() => problems;

    protected override IEnumerable<string> Describe() =>
    [
        .. faults.Select(fault => $"fault        {fault.What}: {DescribePause(fault)}"),
        $"answered     {string.Join(", ", Kinds.Select(kind => $"{history.Answered(kind).Count():n0} {kind}s"))}",
        $"cached       {CachedReads:n0} reads of prices with {CacheHits:n0} cache hits, {faults.Sum(HitsDuring):n0} of them during faults",
        $"failed       {Failures:n0} calls were refused or aborted, or have no known outcome",
    ];

    protected override object ToJson() => new
    {
        Drill = "grains",
        Kept = IsKept,
        Problems = problems,
        Faults = faults.Select(fault => new
        {
            fault.What,
            PauseSeconds = Rounded(fault.AllAnswered ?? PauseOf(fault)),
            CacheHits = HitsDuring(fault),
        }),
        Answered = Kinds.Select(kind => new { Kind = kind, Calls = history.Answered(kind).Count() }),
        Failures,
        CachedReads,
        CacheHits,
    };

    private string DescribePause(ClusterFault fault) => fault.AllAnswered is { } time
        ? $"all grains answered after {Seconds(time)}"
        : $"its counter took no write for {Seconds(PauseOf(fault))}";

    private int HitsDuring(ClusterFault fault) =>
        history.Answered(GrainHistory.Hit).Count(hit => hit.End > fault.From && hit.End < fault.To);

    // The longest time without a write of the counter whose home has the fault. A cluster that is cut off still answers reads for a while.
    private TimeSpan PauseOf(ClusterFault fault)
    {
        long[] times =
        [
            fault.From,
            .. history.Answered("increment").Where(call => call.Key == fault.Cluster && call.End > fault.From && call.End < fault.To)
                .Select(static call => call.End!.Value).Order(),
            fault.To,
        ];
        return times.Zip(times.Skip(1), Stopwatch.GetElapsedTime).Max();
    }
}
