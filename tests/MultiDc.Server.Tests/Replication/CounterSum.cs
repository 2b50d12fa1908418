using System.Diagnostics.Metrics;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Adds up what one instrument is told from now on.</summary>
internal sealed class CounterSum : IDisposable
{
    private readonly MeterListener listener = new();
    private readonly Lock gate = new();

    public CounterSum(Instrument instrument)
    {
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => Add(value));
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => Add(value));
        listener.EnableMeasurementEvents(instrument);
    }

    public double Sum { get; private set; }

    public void Dispose() => listener.Dispose();

    private void Add(double value)
    {
        lock (gate)
        {
            Sum += value;
        }
    }
}
