using HdrHistogram;

namespace MultiDc.Trials.Drills.Overload;

/// <summary>The results of the operations that were planned to start in one second.</summary>
internal sealed record LoadSecond
{
    /// <summary>A load counts as served if this share of it has succeeded.</summary>
    public const double LeastDone = 0.98;

    /// <summary>The number of operations that have started.</summary>
    public required int Begun { get; init; }

    /// <summary>The number of operations that have succeeded.</summary>
    public required int Done { get; init; }

    /// <summary>
    /// The number of failed operations, by kind of failure. Unanswered operations are neither here nor in <see cref="Done"/>.
    /// </summary>
    public required IReadOnlyDictionary<string, int> Failures { get; init; }

    /// <summary>
    /// The latencies of successful operations in tenths of a millisecond since their planned start, each with the number of operations that
    /// took so long.
    /// </summary>
    public required IReadOnlyList<long[]> Latencies { get; init; }

    /// <summary>The number of seconds that had a load, and served it.</summary>
    public static int CountServed(IEnumerable<LoadSecond> seconds) =>
        seconds.Count(static second => second.Begun > 0 && second.Done >= LeastDone * second.Begun);

    /// <summary>Adds up the counts of all processes, second by second.</summary>
    public static IReadOnlyList<LoadSecond> Together(IReadOnlyList<LoadSecond[]> processes) => [.. Enumerable.Range(0, processes.Max(static seconds => seconds.Length)).Select(i =>
    {
        var seconds = processes.Select(process => process[i]).ToArray();
        return new LoadSecond
        {
            Begun = seconds.Sum(static second => second.Begun),
            Done = seconds.Sum(static second => second.Done),
            Failures = seconds.SelectMany(static second => second.Failures).GroupBy(static failure => failure.Key).ToDictionary(static kind => kind.Key, static kind => kind.Sum(static failure => failure.Value)),
            Latencies = [.. seconds.SelectMany(static second => second.Latencies)],
        };
    })];

    /// <summary>A percentile of the latencies of successful operations, in milliseconds. 0 if there were none.</summary>
    public static double PercentileMs(IEnumerable<LoadSecond> seconds, double percentile)
    {
        var latencies = seconds.SelectMany(static second => second.Latencies).OrderBy(static latency => latency[0]).ToArray();
        var left = (long)Math.Ceiling(latencies.Sum(static latency => latency[1]) * percentile / 100);
        foreach (var latency in latencies)
        {
            left -= latency[1];
            if (left <= 0)
            {
                return latency[0] / 10.0;
            }
        }

        return 0;
    }
}

/// <summary>Counts operations for each second, from many threads.</summary>
internal sealed class LoadSeconds
{
    private const long GreatestTenths = 600_000;

    private readonly TimeProvider time;
    private readonly Second[] seconds;
    private long underWay;

    public LoadSeconds(TimeProvider time, int count)
    {
        this.time = time;
        seconds = [.. Enumerable.Range(0, count).Select(static _ => new Second())];
        Origin = time.GetTimestamp();
    }

    /// <summary>The start of the first second.</summary>
    public long Origin { get; }

    /// <summary>The number of operations without an answer.</summary>
    public long UnderWay => Interlocked.Read(ref underWay);

    public bool IsWithin(long timestamp) => IndexOf(timestamp) < seconds.Length;

    public void Begin(long meantAt)
    {
        Interlocked.Increment(ref underWay);
        Interlocked.Increment(ref seconds[IndexOf(meantAt)].Begun);
    }

    /// <summary>Notes the end of an operation.</summary>
    /// <param name="meantAt">Its planned start.</param>
    /// <param name="failure">The kind of failure. Null if it succeeded.</param>
    public void End(long meantAt, string? failure)
    {
        var second = seconds[IndexOf(meantAt)];
        lock (second)
        {
            if (failure is null)
            {
                second.Latencies.RecordValue(Math.Clamp((long)(time.GetElapsedTime(meantAt).TotalMilliseconds * 10), 1, GreatestTenths));
            }
            else
            {
                second.Failures[failure] = second.Failures.GetValueOrDefault(failure) + 1;
            }
        }

        Interlocked.Decrement(ref underWay);
    }

    public IReadOnlyList<LoadSecond> Take(Range range) => [.. seconds[range].Select(static second =>
    {
        lock (second)
        {
            return new LoadSecond
            {
                Begun = second.Begun,
                Done = (int)second.Latencies.TotalCount,
                Failures = new SortedDictionary<string, int>(second.Failures, StringComparer.Ordinal),
                Latencies = [.. second.Latencies.RecordedValues().Select(static value => new[] { value.ValueIteratedTo, value.CountAddedInThisIterationStep })],
            };
        }
    })];

    public int IndexOf(long timestamp) => (int)time.GetElapsedTime(Origin, timestamp).TotalSeconds;

    private sealed class Second
    {
        public int Begun;

        public Dictionary<string, int> Failures { get; } = [];

        public LongHistogram Latencies { get; } = new(1, GreatestTenths, 2);
    }
}
