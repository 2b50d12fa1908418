using System.Diagnostics.Metrics;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>What Orleans' own metrics of storage and reminders cannot see, under the meter <c>MultiDc</c>.</summary>
internal sealed class ProviderMetrics
{
    public ProviderMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Conflicts = meter.CreateCounter<long>(
            "multidc.orleans.state.conflicts", "{write}", "Grain state writes rejected because another writer changed the state first.");
        UnknownWrites = meter.CreateCounter<long>("multidc.orleans.state.unknown", "{write}",
            "Grain state writes whose outcome is unknown.");
        StateBytes = meter.CreateHistogram<int>("multidc.orleans.state.size", "By", "The size of grain state that is written.");
        KnownStateBytes = meter.CreateUpDownCounter<long>(
            "multidc.orleans.state.remembered", "By", "Stored grain state that the silo remembers, so that writes send only their change.");
        Takeovers = meter.CreateCounter<long>(
            "multidc.orleans.reminder.takeovers", "{reminder}", "Reminders that this cluster took over from another one.");
        WaitingCalls = meter.CreateUpDownCounter<long>("multidc.orleans.calls.waiting", "{call}", "Provider calls waiting in a queue.");
        RefusedCalls = meter.CreateCounter<long>(
            "multidc.orleans.calls.refused", "{call}", "Provider calls rejected because they waited too long or their queue was full.");
    }

    public Counter<long> Conflicts { get; }

    public Counter<long> UnknownWrites { get; }

    public Histogram<int> StateBytes { get; }

    public UpDownCounter<long> KnownStateBytes { get; }

    public Counter<long> Takeovers { get; }

    public UpDownCounter<long> WaitingCalls { get; }

    public Counter<long> RefusedCalls { get; }
}
