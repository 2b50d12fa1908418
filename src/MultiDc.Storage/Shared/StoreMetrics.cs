using System.Diagnostics.Metrics;

namespace MultiDc.Storage;

/// <summary>The metrics of a store, in the meter <c>MultiDc</c>.</summary>
internal sealed class StoreMetrics : IDisposable
{
    // Exporters' usual buckets are for milliseconds. These are in seconds.
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10],
    };

    private static readonly InstrumentAdvice<int> Writes = new()
    {
        HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024],
    };

    private readonly Meter meter;
    private readonly Histogram<double> flushDuration;
    private readonly Histogram<double> stateFlushDuration;
    private readonly Histogram<int> batchWrites;
    private readonly Counter<long> fenced;
    private readonly Counter<long> refusedFull;
    private readonly Counter<long> scannedRows;
    private readonly Counter<long> diskReads;
    private Func<double>? pressure;
    private Func<long>? stalls;
    private Func<int>? queueDepth;
    private Func<int>? waitingReads;
    private Func<long>? appliedBytes;
    private Func<long>? handedOverBytes;
    private Func<long>? fetchedBytes;
    private Func<long>? reserveBytes;
    private Func<double>? viewAgeSeconds;
    private Func<StoreHealth>? health;
    private Func<(long Free, long Size)?>? disk;

    public StoreMetrics(IMeterFactory? factory)
    {
        meter = factory?.Create("MultiDc") ?? new Meter("MultiDc");
        flushDuration = meter.CreateHistogram(
            "multidc.store.flush.duration", "s", "How long it took to make one commit durable.", advice: Durations);
        stateFlushDuration = meter.CreateHistogram(
            "multidc.store.state_flush.duration", "s", "How long it took to make applied rows durable.", advice: Durations);
        batchWrites = meter.CreateHistogram(
            "multidc.store.batch.writes", "{write}", "Writes that were made durable by one commit.", advice: Writes);
        fenced = meter.CreateCounter<long>(
            "multidc.store.fenced", "{write}", "Writes rejected because the replica has since been opened again (fencing).");
        refusedFull = meter.CreateCounter<long>(
            "multidc.store.refused_full", "{write}", "Writes refused because the disk has too little free space.");
        meter.CreateObservableGauge(
            "multidc.store.pressure", () => Observe(pressure), null,
            "How close RocksDB is to a write stall, from 0 to 1. Above 0, writes are throttled.");
        meter.CreateObservableCounter(
            "multidc.store.stalls", () => Observe(stalls), "{stall}", "Times that RocksDB itself has delayed or stopped all writes.");
        scannedRows = meter.CreateCounter<long>("multidc.store.rows.scanned", "{row}", "Rows that scans have read from RocksDB.");
        diskReads = meter.CreateCounter<long>(
            "multidc.store.disk.reads", "{read}",
            "Lookups for disk read threads, by kind: 'ahead', 'awaited' or, if the queue was full, 'not_ahead', 'by_caller'.");
        meter.CreateObservableUpDownCounter(
            "multidc.store.disk.reads.waiting", () => Observe(waitingReads), "{job}",
            "Jobs waiting for a disk read thread. Each job reads up to 16 rows, or one page of a scan.");
        meter.CreateObservableUpDownCounter(
            "multidc.store.queue.depth", () => Observe(queueDepth), "{write}", "Writes that wait for a commit.");
        meter.CreateObservableUpDownCounter(
            "multidc.store.applied.size", () => Observe(appliedBytes), "By", "Applied rows in memory that are not yet written to RocksDB.");
        meter.CreateObservableUpDownCounter(
            "multidc.store.handed_over.size",
            () => Observe(handedOverBytes),
            "By",
            "Applied rows already in RocksDB, kept in memory for writes that read the previous value.");
        meter.CreateObservableUpDownCounter(
            "multidc.store.fetched.size", () => Observe(fetchedBytes), "By", "Rows that were read for writes which are not applied yet.");
        meter.CreateObservableGauge(
            "multidc.store.health",
            () => Observe<int>(health is { } read ? () => (int)read() : null),
            null,
            "0 ok, 1 read-only, 2 failed, 3 unavailable.");
        meter.CreateObservableGauge(
            "multidc.store.view.age", () => Observe(viewAgeSeconds), "s",
            "Age of the silo's oldest open PostgreSQL snapshot. Vacuum cannot reclaim rows deleted after it.");
        meter.CreateObservableGauge(
            "multidc.store.disk.reserve", () => Observe(reserveBytes), "By", "Free space below which the store refuses writes.");
        meter.CreateObservableGauge(
            "multidc.store.disk.free", () => ObserveDisk(static one => one.Free), "By", "Free space on the disk of the data folder.");
        meter.CreateObservableGauge(
            "multidc.store.disk.size", () => ObserveDisk(static one => one.Size), "By", "Size of the disk of the data folder.");
    }

    public void WatchFetched(Func<long> bytes) => fetchedBytes = bytes;

    /// <summary>Sets the sources of the metrics that are read on demand.</summary>
    public void Watch(
        Func<int> queueDepth, Func<StoreHealth> health, Func<long>? appliedBytes = null, Func<long>? handedOverBytes = null,
        Func<(long Free, long Size)?>? disk = null) =>
        (this.queueDepth, this.health, this.appliedBytes, this.handedOverBytes, this.disk) =
        (queueDepth, health, appliedBytes, handedOverBytes, disk);

    public void WatchReads(Func<int> waiting) => waitingReads = waiting;

    public void Scanned(int rows) => scannedRows.Add(rows);

    public void ReadFromDisk(int reads, string way) => diskReads.Add(reads, new KeyValuePair<string, object?>("way", way));

    public void Committed(int writes, TimeSpan took)
    {
        batchWrites.Record(writes);
        flushDuration.Record(took.TotalSeconds);
    }

    public void StateFlushed(TimeSpan took) => stateFlushDuration.Record(took.TotalSeconds);

    public void WatchMemory(Func<long?> read) => meter.CreateObservableGauge(
        "multidc.store.memory", () => Observe<long>(read() is { } bytes ? () => bytes : null), "By",
        "Memory of RocksDB, outside the heap: its cache, write buffers and open files.");

    public void WatchReserve(Func<long> bytes) => reserveBytes = bytes;

    public void WatchViews(Func<double> ageSeconds) => viewAgeSeconds = ageSeconds;

    public void WatchPressure(Func<double> pressure, Func<long> stalls) => (this.pressure, this.stalls) = (pressure, stalls);

    public void Fenced() => fenced.Add(1);

    public void RefusedFull() => refusedFull.Add(1);

    /// <summary>Ends the metrics. The meter of a factory stays until the factory ends, but shows nothing more.</summary>
    public void Dispose()
    {
        (queueDepth, appliedBytes, handedOverBytes, health, disk, waitingReads) = (null, null, null, null, null, null);
        meter.Dispose();
        (reserveBytes, viewAgeSeconds) = (null, null);
        (pressure, stalls) = (null, null);
        fetchedBytes = null;
    }

    private IEnumerable<Measurement<long>> ObserveDisk(Func<(long Free, long Size), long> read) =>
        disk?.Invoke() is { } now ? [new(read(now))] : [];

    private static IEnumerable<Measurement<T>> Observe<T>(Func<T>? value)
        where T : struct => value is null ? [] : [new Measurement<T>(value())];
}
