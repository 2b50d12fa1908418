using System.Diagnostics.Metrics;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>What Orleans' own metrics of storage and reminders cannot see, under the meter <c>MultiDc</c>.</summary>
internal sealed class ProviderMetrics
{
    public ProviderMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Conflicts = meter.CreateCounter<long>(
            "multidc.orleans.state.conflicts", "{write}", "Writes of grain state that were refused, because another writer came first.");
        UnknownWrites = meter.CreateCounter<long>("multidc.orleans.state.unknown", "{write}", "Writes of grain state that got no answer.");
        StateBytes = meter.CreateHistogram<int>("multidc.orleans.state.size", "By", "The size of grain state that is written.");
        Takeovers = meter.CreateCounter<long>(
            "multidc.orleans.reminder.takeovers", "{reminder}", "Reminders that this cluster took over from another one.");
        WaitingCalls = meter.CreateUpDownCounter<long>("multidc.orleans.calls.waiting", "{call}", "Calls of providers that wait in line.");
        RefusedCalls = meter.CreateCounter<long>(
            "multidc.orleans.calls.refused", "{call}", "Calls of providers that waited too long, or found their queue full.");
    }

    public Counter<long> Conflicts { get; }

    public Counter<long> UnknownWrites { get; }

    public Histogram<int> StateBytes { get; }

    public Counter<long> Takeovers { get; }

    public UpDownCounter<long> WaitingCalls { get; }

    public Counter<long> RefusedCalls { get; }
}
