using MultiDc.Trials.Drills.Applications;

namespace MultiDc.Trials.Drills.Deadlines;

/// <summary>The result of <c>multidc drill deadlines</c>.</summary>
internal sealed class DeadlinesReport(DeadlineHistory history, IReadOnlyList<ClusterFault> faults) : DrillReport
{
    private readonly string[] problems = [.. history.FindProblems()];

    protected override string? Weakness => Ran == 0 || Cancelled == 0 ? "no deadline has run, or none was cancelled" : null;

    private int Ran => history.Seats.Count(static one => one.Stored > 0);

    private int Cancelled => history.Seats.Count(static one => one.Stored < 0);

    private int Repeated => history.Seats.Count(static one => one.Runs.Count > 1);

    private TimeSpan MedianDelay
    {
        get
        {
            TimeSpan[] delays = [.. history.Seats.Select(static one => one.Delay).OfType<TimeSpan>().Order()];
            return delays.ElementAtOrDefault(delays.Length / 2);
        }
    }

    public override IReadOnlyList<string> Problems() => problems;

    protected override IEnumerable<string> Describe()
    {
        foreach (var fault in faults)
        {
            yield return $"fault        {fault.What}: deadlines were up to {Seconds(LongestDelayOf(fault))} late";
        }

        yield return $"set          {history.Acknowledged:n0} acknowledged, of {history.Seats.Count:n0} that were sent";
        yield return $"ended        {Ran:n0} ran, and {Cancelled:n0} were cancelled first";
        yield return $"handlers     began {Seconds(MedianDelay)} late in the median; {Repeated:n0} began more than once";
    }

    protected override object ToJson() => new
    {
        Drill = "deadlines",
        Kept = IsKept,
        Problems = problems,
        Faults = faults.Select(fault => new { fault.What, LateSeconds = Rounded(LongestDelayOf(fault)) }),
        Sent = history.Seats.Count,
        history.Acknowledged,
        Ran,
        Cancelled,
        Repeated,
        MedianLateSeconds = Rounded(MedianDelay),
    };

    private TimeSpan LongestDelayOf(ClusterFault fault) =>
        history.Seats.Where(one => one.DueTimestamp >= fault.From && one.DueTimestamp <= fault.To).Max(static one => one.Delay) ?? default;
}
