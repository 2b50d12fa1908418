using System.Diagnostics.Metrics;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;

namespace MultiDc.Server.Serving;

/// <summary>The replicas of this silo, and what its leaders have answered to clients.</summary>
internal sealed class SiloMetrics : IDisposable
{
    private readonly Meter meter;
    private readonly Histogram<double> duration;
    private long errors;

    public SiloMetrics(IMeterFactory? meters, ReplicaReports replicas, long memoryLimitBytes = 0)
    {
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        duration = meter.CreateHistogram(
            "multidc.replica.request.duration", "s", "How long replicas of this silo took to answer clients, by operation.",
            advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = DurationBuckets.Seconds });
        meter.CreateObservableUpDownCounter(
            "multidc.replica.running", () => Count(replicas), "{replica}",
            "Replicas that run on this silo, by role: leader or follower.");
        ProcessMetrics.AddTo(meter, memoryLimitBytes);
    }

    /// <summary>The reads since the silo started. A scan counts as one.</summary>
    public DurationCounts Reads { get; } = new();

    /// <summary>The writes since the silo started.</summary>
    public DurationCounts Writes { get; } = new();

    public OriginCounts Origins { get; } = new();

    /// <summary>The requests since the silo started that its replicas could not serve.</summary>
    public long Errors => Interlocked.Read(ref errors);

    /// <summary>A replica could not serve requests: it had no leader, no majority or no room.</summary>
    public void Failed(int count) => Interlocked.Add(ref errors, count);

    /// <summary>A leader has answered reads that came together.</summary>
    public void AnsweredReads(int count, TimeSpan took) => Answered(Reads, "read", count, took);

    /// <summary>A leader has answered writes that came together.</summary>
    public void AnsweredWrites(int count, TimeSpan took) => Answered(Writes, "write", count, took);

    public void Dispose() => meter.Dispose();

    private static IEnumerable<Measurement<int>> Count(ReplicaReports replicas)
    {
        var (leaders, followers) = replicas.CountRoles();
        return
        [
            new(leaders, new KeyValuePair<string, object?>("role", "leader")),
            new(followers, new KeyValuePair<string, object?>("role", "follower")),
        ];
    }

    private void Answered(DurationCounts counts, string operation, int count, TimeSpan took)
    {
        counts.Add(count, took);
        if (duration.Enabled)
        {
            for (var i = 0; i < count; i++)
            {
                duration.Record(took.TotalSeconds, new KeyValuePair<string, object?>("operation", operation));
            }
        }
    }
}
