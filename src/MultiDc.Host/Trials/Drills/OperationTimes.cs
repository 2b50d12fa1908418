using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills;

/// <summary>How long the operations took that were in progress during some time.</summary>
/// <param name="Count">The number of operations.</param>
/// <param name="Unserved">How many of them failed, or have an unknown outcome.</param>
/// <param name="Median">The median.</param>
/// <param name="Longest">The longest. A write with an unknown outcome has no end, so it counts with its whole time limit.</param>
/// <param name="LongestAlone">The longest during which no other datacenter used its key. Rivals make each other repeat.</param>
internal sealed record OperationTimes(int Count, int Unserved, TimeSpan Median, TimeSpan Longest, TimeSpan LongestAlone)
{
    /// <param name="history">The operations of all clients.</param>
    /// <param name="without">The number of the load process whose operations do not count. Negative: all count.</param>
    /// <param name="from">The beginning, in nanoseconds.</param>
    /// <param name="to">The end.</param>
    public static OperationTimes Of(IReadOnlyList<Operation> history, int without, long from, long to)
    {
        var byKey = history.ToLookup(static o => o.Key);
        Operation[] counted =
            [.. history.Where(o => LoadPart.NumberOf(o.Client) != without && Overlaps(o, from, to)).OrderByDescending(LengthOf)];
        var alone = counted.FirstOrDefault(o => !byKey[o.Key].Any(
            other => LoadPart.NumberOf(other.Client) != LoadPart.NumberOf(o.Client) && Overlaps(other, o.Start, EndOf(o))));
        return new(
            counted.Length, counted.Count(static o => o.Result != OperationResult.Ok), Pauses.Percentile(counted.Select(LengthOf), 50),
            counted is [var longest, ..] ? LengthOf(longest) : TimeSpan.Zero, alone is null ? TimeSpan.Zero : LengthOf(alone));
    }

    public string Describe() => $"longest {Longest.TotalMilliseconds:0} ms, {LongestAlone.TotalMilliseconds:0} ms without a rival; "
        + $"p50 {Median.TotalMilliseconds:0} ms of {Count:n0}, {Unserved:n0} failed or unknown";

    public object ToJson() => new
    {
        Operations = Count,
        Unserved,
        P50Ms = Math.Round(Median.TotalMilliseconds, 1),
        LongestMs = Math.Round(Longest.TotalMilliseconds, 1),
        LongestWithoutRivalMs = Math.Round(LongestAlone.TotalMilliseconds, 1),
    };

    private static bool Overlaps(Operation operation, long from, long to) => operation.Start < to && EndOf(operation) > from;

    private static long EndOf(Operation operation) => operation.End ?? operation.Start + (long)DrillWorkload.Timeout.TotalNanoseconds;

    public static TimeSpan LengthOf(Operation operation) => TimeSpan.FromMicroseconds((EndOf(operation) - operation.Start) / 1_000);
}
