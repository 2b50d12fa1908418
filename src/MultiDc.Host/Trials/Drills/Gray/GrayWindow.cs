namespace MultiDc.Trials.Drills.Gray;

/// <summary>A call from a datacenter. Times are in seconds since the start of the drill. The failure is null if it succeeded.</summary>
internal sealed record GrayCall(string Kind, string Caller, double Start, double End, string? Failure = null)
{
    public const string Put = "put";
    public const string Get = "get";
}

/// <summary>The calls that started in a window. A failed call counts as its timeout, even if it was refused at once.</summary>
/// <param name="Calls">Their number.</param>
/// <param name="Failed">The number of those that failed.</param>
/// <param name="P50Ms">The median latency.</param>
/// <param name="SettledP90Ms">The 90th percentile of the calls that started after the first 8 s. Null if there were none.</param>
/// <param name="P99Ms">The 99th percentile.</param>
/// <param name="GapSeconds">The longest time in which one of the callers completed no call.</param>
/// <param name="FirstFailure">The description of the first failure.</param>
internal sealed record CallFigures(
    int Calls, int Failed, int? P50Ms, int? SettledP90Ms, int? P99Ms, double GapSeconds, string? FirstFailure = null);

/// <summary>The longest time for which a grain did not answer, and whether that wait was still open when the fault ended.</summary>
internal sealed record GrainOutage(double Seconds, bool LastedToEnd);

/// <summary>Computes the figures of a period, given in seconds since the start of the drill.</summary>
internal sealed record GrayWindow(double From, double To)
{
    public const int SettlingSeconds = 8;
    public const int TimeoutSeconds = 10;

    public CallFigures Measure(IEnumerable<GrayCall> calls)
    {
        GrayCall[] all = [.. calls];
        GrayCall[] failed = [.. all.Where(call => call.Failure is not null && call.Start < To && call.End >= From)];
        var gap = all.GroupBy(static call => call.Caller).Select(GapOf).DefaultIfEmpty(To - From).Max();
        var settled = new GrayWindow(From + SettlingSeconds, To);
        return new(
            all.Count(call => Contains(call.Start)), failed.Length, PercentileMs(all, 50), settled.PercentileMs(all, 90),
            PercentileMs(all, 99), Math.Round(gap, 2), failed.MinBy(static call => call.Start)?.Failure);
    }

    public int? PercentileMs(IEnumerable<GrayCall> calls, int percentile)
    {
        var latencies = calls.Where(call => Contains(call.Start))
            .Select(static call => TimeSpan.FromSeconds(call.Failure is null ? call.End - call.Start : TimeoutSeconds)).ToArray();
        return latencies.Length == 0 ? null : (int)Math.Round(Pauses.Percentile(latencies, percentile).TotalMilliseconds);
    }

    /// <summary>The calls per second that succeeded in the window.</summary>
    public double RateOf(IEnumerable<GrayCall> calls) => AnswersOf(calls).Count() / (To - From);

    /// <summary>Finds the longest wait from the start of a call until that call, or a later one of the same series, succeeded.</summary>
    /// <param name="series">The calls of each caller to each grain.</param>
    public GrainOutage OutageOf(IEnumerable<IEnumerable<GrayCall>> series)
    {
        var longest = new GrainOutage(0, false);
        foreach (var calls in series)
        {
            var answeredAt = To;
            foreach (var call in calls.Where(call => Contains(call.Start)).OrderByDescending(static call => call.Start))
            {
                if (call.Failure is null)
                {
                    answeredAt = Math.Min(answeredAt, call.End);
                }

                if (answeredAt - call.Start > longest.Seconds)
                {
                    longest = new(Math.Round(answeredAt - call.Start, 2), answeredAt == To);
                }
            }
        }

        return longest;
    }

    private bool Contains(double time) => time >= From && time < To;

    private IEnumerable<double> AnswersOf(IEnumerable<GrayCall> calls) =>
        calls.Where(call => call.Failure is null && Contains(call.End)).Select(static call => call.End);

    private double GapOf(IEnumerable<GrayCall> calls)
    {
        double[] times = [From, .. AnswersOf(calls).Order(), To];
        return times.Zip(times.Skip(1), static (earlier, later) => later - earlier).Max();
    }
}
