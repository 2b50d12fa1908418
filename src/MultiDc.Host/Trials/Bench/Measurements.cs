using HdrHistogram;

namespace MultiDc.Trials.Bench;

/// <summary>
/// Counts the operations of a benchmark. An operation counts if it was planned to start within the time window, even if it ends later. A
/// histogram takes some hundred kilobytes, so many clients share a few recorders, each with its own lock.
/// </summary>
internal sealed class Measurements
{
    private const int MaxRecorders = 16;

    private readonly TimeProvider time;
    private readonly Recorder[] recorders;

    public Measurements(TimeProvider time, int clients, long windowFrom, long windowTo)
    {
        this.time = time;
        (WindowFrom, WindowTo) = (windowFrom, windowTo);
        recorders = [.. Enumerable.Range(0, Math.Min(clients, MaxRecorders)).Select(static _ => new Recorder())];
    }

    public long WindowFrom { get; }

    public long WindowTo { get; }

    /// <summary>Notes the start of an operation.</summary>
    /// <param name="client">The client.</param>
    /// <param name="meantAt">The planned start.</param>
    /// <param name="beganAt">The real start.</param>
    public void Begin(int client, long meantAt, long beganAt)
    {
        if (!IsMeasured(meantAt))
        {
            return;
        }

        var recorder = recorders[client % recorders.Length];
        lock (recorder)
        {
            recorder.Begun++;
            recorder.Lateness.RecordValue(LatencyHistogram.Of(time.GetElapsedTime(meantAt, beganAt)));
        }
    }

    /// <summary>Notes the end of an operation.</summary>
    public void End(int client, OperationKind kind, long meantAt, long endedAt, OperationOutcome outcome)
    {
        // For the throughput, count everything that succeeds within the window, even if it started earlier. Otherwise a pause at the start
        // of the window would count, but not the operations that end it.
        var recorder = recorders[client % recorders.Length];
        lock (recorder)
        {
            if (outcome.Failure is null && endedAt >= WindowFrom && endedAt < WindowTo)
            {
                recorder.DoneWithin++;
            }

            if (!IsMeasured(meantAt))
            {
                return;
            }

            if (outcome.Failure is { } failure)
            {
                recorder.Failures[failure] = recorder.Failures.GetValueOrDefault(failure) + 1;
                return;
            }

            recorder.LatencyOf(kind).RecordValue(LatencyHistogram.Of(time.GetElapsedTime(meantAt, endedAt)));
        }
    }

    /// <summary>Adds up all recorders.</summary>
    public MeasuredOperations Merge()
    {
        var latencies = new SortedDictionary<OperationKind, LongHistogram>();
        var failures = new SortedDictionary<string, long>(StringComparer.Ordinal);
        var lateness = LatencyHistogram.Create();
        var (begun, doneWithin) = (0L, 0L);
        foreach (var recorder in recorders)
        {
            lock (recorder)
            {
                begun += recorder.Begun;
                doneWithin += recorder.DoneWithin;
                lateness.Add(recorder.Lateness);
                foreach (var (kind, histogram) in recorder.Latencies)
                {
                    if (!latencies.TryGetValue(kind, out var all))
                    {
                        latencies.Add(kind, all = LatencyHistogram.Create());
                    }

                    all.Add(histogram);
                }

                foreach (var (failure, count) in recorder.Failures)
                {
                    failures[failure] = failures.GetValueOrDefault(failure) + count;
                }
            }
        }

        return new(begun, doneWithin, latencies, failures, lateness);
    }

    private bool IsMeasured(long meantAt) => meantAt >= WindowFrom && meantAt < WindowTo;

    private sealed class Recorder
    {
        public Dictionary<OperationKind, LongHistogram> Latencies { get; } = [];

        public Dictionary<string, long> Failures { get; } = [];

        public LongHistogram Lateness { get; } = LatencyHistogram.Create();

        public long Begun { get; set; }

        public long DoneWithin { get; set; }

        public LongHistogram LatencyOf(OperationKind kind)
        {
            if (!Latencies.TryGetValue(kind, out var histogram))
            {
                Latencies.Add(kind, histogram = LatencyHistogram.Create());
            }

            return histogram;
        }
    }
}

/// <summary>The counts of a measurement.</summary>
/// <param name="Begun">Operations of the window that have started.</param>
/// <param name="DoneWithin">Operations that succeeded within the window.</param>
/// <param name="Latencies">Latencies of the window's successful operations.</param>
/// <param name="Failures">Failures of the window's operations, by kind.</param>
/// <param name="Lateness">How long after their planned start the operations started.</param>
internal sealed record MeasuredOperations(
    long Begun, long DoneWithin, IReadOnlyDictionary<OperationKind, LongHistogram> Latencies, IReadOnlyDictionary<string, long> Failures, LongHistogram Lateness)
{
    /// <summary>The latencies of all kinds of operations together.</summary>
    public LongHistogram AllLatencies
    {
        get
        {
            var all = LatencyHistogram.Create();
            foreach (var histogram in Latencies.Values)
            {
                all.Add(histogram);
            }

            return all;
        }
    }

    /// <summary>Operations that had started, but neither succeeded nor failed when the benchmark ended.</summary>
    public long Unfinished => Begun - Latencies.Values.Sum(static histogram => histogram.TotalCount) - Failures.Values.Sum();
}

/// <summary>Histograms of latencies up to ten minutes, in units of 0.1 microseconds, with three significant digits.</summary>
internal static class LatencyHistogram
{
    private const int Digits = 3;
    private const long UnitsPerMillisecond = TimeSpan.TicksPerMillisecond;
    private static readonly long Greatest = TimeSpan.FromMinutes(10).Ticks;

    public static LongHistogram Create() => new(1, Greatest, Digits);

    public static long Of(TimeSpan latency) => Math.Clamp(latency.Ticks, 0, Greatest);

    public static double MillisecondsAt(this HistogramBase histogram, double percentile) =>
        histogram.TotalCount == 0 ? 0 : histogram.GetValueAtPercentile(percentile) / (double)UnitsPerMillisecond;
}
