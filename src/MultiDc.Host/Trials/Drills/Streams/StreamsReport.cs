using System.Diagnostics;
using MultiDc.Trials.Drills.Applications;

namespace MultiDc.Trials.Drills.Streams;

/// <summary>The result of <c>multidc drill streams</c>. If there are waiting streams, the first fault has killed their owner.</summary>
internal sealed class StreamsReport(StreamHistory history, int links, int parked, IReadOnlyList<ClusterFault> faults) : DrillReport
{
    private readonly string[] problems = [.. DeliveryCheck.FindProblems(history, links, parked)];

    protected override string? Weakness => history.Acknowledged.Count == 0 ? "no event was acknowledged" : null;

    private int Unknown => history.Sent.Count - history.Acknowledged.Count - history.Rejected.Count;

    // A stream that changed its owner before the kill has already delivered its event.
    private IEnumerable<DrillEvent> Waiting =>
        history.Acknowledged.Where(one => one.IsWaiting && !(history.Arrivals.TryGetValue(one, out var at) && at < faults[0].From));

    private TimeSpan? WaitingTime => Waiting.Any() && Waiting.All(history.Arrivals.ContainsKey)
        ? Stopwatch.GetElapsedTime(faults[0].From, Waiting.Max(one => history.Arrivals[one]))
        : null;

    public override IReadOnlyList<string> Problems() => problems;

    protected override IEnumerable<string> Describe()
    {
        foreach (var fault in faults)
        {
            yield return $"fault        {fault.What}: delivery paused for {Seconds(PauseOf(fault))}";
        }

        if (WaitingTime is { } time)
        {
            yield return $"waiting      {Waiting.Count():n0} streams had undelivered events; all arrived {Seconds(time)} after the kill";
        }

        yield return $"published    {history.Acknowledged.Count:n0} events acknowledged, {history.Rejected.Count:n0} rejected, "
            + $"{Unknown:n0} with an unknown outcome";
        yield return $"delivered    {history.Arrivals.Count:n0} events and {history.RepeatedArrivals:n0} repeats to plain consumers";
        yield return $"counted      {history.CountedBy(links - 1).Count():n0} events at the end of a chain of {links} grains";
    }

    protected override object ToJson() => new
    {
        Drill = "streams",
        Kept = IsKept,
        Problems = problems,
        Faults = faults.Select(fault => new { fault.What, PauseSeconds = Rounded(PauseOf(fault)) }),
        WaitingStreams = Waiting.Count(),
        WaitingSeconds = WaitingTime is { } time ? Rounded(time) : (double?)null,
        Acknowledged = history.Acknowledged.Count,
        Rejected = history.Rejected.Count,
        Unknown,
        Delivered = history.Arrivals.Count,
        Repeated = history.RepeatedArrivals,
        Counted = history.CountedBy(links - 1).Count(),
        Parked = parked,
    };

    // The longest time in which a stream with active producers delivered no new event to its plain consumer.
    private TimeSpan PauseOf(ClusterFault fault)
    {
        var arrivals = history.Arrivals.Where(IsDuringFault).ToLookup(static one => one.Key.Stream, static one => one.Value);
        return history.Sent.Where(IsDuringFault).Select(static one => one.Key.Stream).Distinct()
            .SelectMany(stream => arrivals[stream].Prepend(fault.From).Zip(arrivals[stream].Append(fault.To), Stopwatch.GetElapsedTime))
            .DefaultIfEmpty().Max();

        bool IsDuringFault(KeyValuePair<DrillEvent, long> one) => one.Value > fault.From && one.Value < fault.To;
    }
}
