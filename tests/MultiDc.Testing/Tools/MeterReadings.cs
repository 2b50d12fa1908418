using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace MultiDc.Testing.Tools;

/// <summary>Records what instruments measure from now on. Tests run in parallel, so choose them by identity, and not by name.</summary>
public sealed class MeterReadings : IDisposable
{
    private readonly MeterListener listener = new();
    private readonly ConcurrentQueue<MeterReading> readings = new();

    public MeterReadings(params Instrument[] instruments)
        : this(instrument => Array.IndexOf(instruments, instrument) >= 0)
    {
    }

    public MeterReadings(Meter meter)
        : this(instrument => instrument.Meter == meter)
    {
    }

    /// <summary>All instruments of a factory's meters, also those that are created later.</summary>
    public MeterReadings(IMeterFactory factory)
        : this(instrument => ReferenceEquals(instrument.Meter.Scope, factory))
    {
    }

    public MeterReadings(Func<Instrument, bool> wanted)
    {
        listener.InstrumentPublished = (instrument, to) =>
        {
            if (wanted(instrument))
            {
                to.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Add(instrument, value, tags));
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
        listener.Start();
    }

    public IReadOnlyList<MeterReading> All => readings.ToArray();

    public double Sum => readings.Sum(static reading => reading.Value);

    public MeterReading[] Of(string instrument) => [.. readings.Where(reading => reading.Name == instrument)];

    public double SumOf(string instrument) => Of(instrument).Sum(static reading => reading.Value);

    /// <summary>Records the present values of the observable instruments.</summary>
    public void Observe() => listener.RecordObservableInstruments();

    public void Clear() => readings.Clear();

    public void Dispose() => listener.Dispose();

    private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
        readings.Enqueue(new(instrument.Name, value, tags.ToArray()));
}

/// <summary>One measurement of the instrument with this name.</summary>
public sealed record MeterReading(string Name, double Value, IReadOnlyList<KeyValuePair<string, object?>> Tags);

/// <summary>Makes meters that belong to one test, for code without a service provider.</summary>
public sealed class TestMeterFactory : IMeterFactory
{
    private readonly ConcurrentQueue<Meter> made = new();

    public Meter Create(MeterOptions options)
    {
        var meter = new Meter(options.Name, options.Version, options.Tags, this);
        made.Enqueue(meter);
        return meter;
    }

    public void Dispose() => Array.ForEach(made.ToArray(), static meter => meter.Dispose());
}
