using MultiDc.EndToEnd.Application;

namespace MultiDc.EndToEnd.Tests.Streams;

/// <summary>The figures of a <see cref="StreamSystem"/> at one time. Sizes are in MiB, and summed over the application's silos.</summary>
internal sealed record StreamSample(double Minutes, StreamReport[] Reports)
{
    public const double MiB = 1024 * 1024;

    public const string Header = "minutes,published,arrived,repeated,retries,p50 ms,p99 ms,active streams,activations,keys,work keys,"
        + "live heap,resident,store heap,store resident,tables,write-ahead log,cores,processor ms per event,scanned rows per event";

    public long Published => Reports.Sum(static one => one.Published);

    public long Arrived => Reports.Sum(static one => one.Arrived);

    public long ActiveStreams => Reports.Sum(static one => one.ActiveStreams);

    public int Activations => Reports.Sum(static one => one.Activations);

    public double LiveHeap => Reports.Sum(static one => one.LiveHeapBytes) / MiB;

    public long Keys { get; init; }

    /// <summary>Events, marks, outbox entries and parked events.</summary>
    public long WorkKeys { get; init; }

    public double Resident { get; init; }

    public double StoreHeap { get; init; }

    public double StoreResident { get; init; }

    /// <summary>All of the store's files except its write-ahead log.</summary>
    public double Tables { get; init; }

    public double WriteAheadLog { get; init; }

    public double ProcessorSeconds { get; init; }

    public double ScannedRows { get; init; }

    public StreamSample? Previous { get; init; }

    public double ProcessorMillisecondsPerEvent => 1000 * PerEvent(static one => one.ProcessorSeconds);

    public double ScannedRowsPerEvent => PerEvent(static one => one.ScannedRows);

    public override string ToString()
    {
        double[] figures =
        [
            Minutes, Published, Arrived, Reports.Sum(static one => one.Repeated), Reports.Sum(static one => one.Retries),
            Reports[^1].P50Milliseconds, Reports[^1].P99Milliseconds, ActiveStreams, Activations, Keys, WorkKeys, LiveHeap, Resident,
            StoreHeap, StoreResident, Tables, WriteAheadLog,
            RiseOf(static one => one.ProcessorSeconds) / RiseOf(static one => 60 * one.Minutes), ProcessorMillisecondsPerEvent,
            ScannedRowsPerEvent,
        ];
        return string.Join(',', figures.Select(static figure => FormattableString.Invariant($"{figure:0.##}")));
    }

    private double PerEvent(Func<StreamSample, double> total) => RiseOf(total) / Math.Max(1, RiseOf(static one => one.Arrived));

    private double RiseOf(Func<StreamSample, double> total) => total(this) - (Previous is null ? 0 : total(Previous));
}
