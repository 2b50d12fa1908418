using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>The metrics and spans of global grains, under the name <c>MultiDc</c>.</summary>
internal sealed class GlobalGrainMetrics
{
    public GlobalGrainMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Activations = meter.CreateUpDownCounter<long>("multidc.orleans.global.activations", "{grain}", "Global grains in this silo.");
        LostLeases = meter.CreateCounter<long>("multidc.orleans.global.leases.lost", "{lease}", "Times that it had to drop all of them.");
        OpenCalls = meter.CreateUpDownCounter<long>("multidc.orleans.global.calls.open", "{call}", "Calls in the relay that await an end.");
        RelayedCalls = meter.CreateCounter<long>("multidc.orleans.global.calls.relayed", "{call}", "Calls sent over the relay's links.");
        RefusedCalls = meter.CreateCounter<long>("multidc.orleans.global.calls.refused", "{call}", "Calls that reached no owner in time.");
        UnknownCalls = meter.CreateCounter<long>(
            "multidc.orleans.global.calls.unknown", "{call}", "Calls that lost their answer with a link or a lease.");
    }

    public static ActivitySource Spans { get; } = new("MultiDc");

    public UpDownCounter<long> Activations { get; }

    public Counter<long> LostLeases { get; }

    public UpDownCounter<long> OpenCalls { get; }

    public Counter<long> RelayedCalls { get; }

    public Counter<long> RefusedCalls { get; }

    public Counter<long> UnknownCalls { get; }
}
