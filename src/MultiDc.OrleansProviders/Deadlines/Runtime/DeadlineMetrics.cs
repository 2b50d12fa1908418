using System.Diagnostics.Metrics;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>The metrics of deadlines, under the meter <c>MultiDc</c>.</summary>
internal sealed class DeadlineMetrics
{
    public DeadlineMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Overdue = meter.CreateObservableGauge("multidc.orleans.deadlines.overdue", () => OverdueSeconds, "s",
            "How late the oldest deadline was at the last scan of this silo's shards.");
        Failures = meter.CreateCounter<long>("multidc.orleans.deadlines.failures", "{attempt}",
            "Attempts to run a deadline that have failed, and will be retried.");
        Queued = meter.CreateUpDownCounter<long>("multidc.orleans.deadlines.queued", "{deadline}",
            "Deadlines for which this silo has a timer or a running call.");
        Deferred = meter.CreateCounter<long>("multidc.orleans.deadlines.deferred", "{deadline}",
            "Deadlines that had to wait for a scan, because the silo's queue was full.");
    }

    public double OverdueSeconds { get; set; }

    public ObservableGauge<double> Overdue { get; }

    public Counter<long> Failures { get; }

    public UpDownCounter<long> Queued { get; }

    public Counter<long> Deferred { get; }
}
