using System.Diagnostics.Metrics;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Adds up what one instrument of meters that it made was told.</summary>
internal sealed class CountedMeter : IDisposable
{
    private readonly MeterReadings readings;

    public CountedMeter(string instrument) => readings = new(one => one.Name == instrument && ReferenceEquals(one.Meter.Scope, Factory));

    public IMeterFactory Factory { get; } = new TestMeterFactory();

    public long Sum => (long)readings.Sum;

    public void Dispose()
    {
        readings.Dispose();
        Factory.Dispose();
    }
}
