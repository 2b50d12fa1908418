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
        LostLeases = meter.CreateCounter<long>("multidc.orleans.global.leases.lost", "{lease}",
            "Times the silo lost its lease and dropped all its global grains.");
        Unreachable = meter.CreateUpDownCounter<long>("multidc.orleans.global.unreachable", "{silo}",
            "1 while the silo gives up its global grains because no other cluster could reach it.");
        OpenCalls = meter.CreateUpDownCounter<long>("multidc.orleans.global.calls.open", "{call}",
            "Relayed calls that have not completed.");
        RelayedCalls = meter.CreateCounter<long>("multidc.orleans.global.calls.relayed", "{call}", "Calls sent over the relay's links.");
        RefusedCalls = meter.CreateCounter<long>("multidc.orleans.global.calls.refused", "{call}",
            "Calls that did not reach the grain's owner in time.");
        UnknownCalls = meter.CreateCounter<long>(
            "multidc.orleans.global.calls.unknown", "{call}", "Calls whose outcome is unknown because a link or lease was lost.");
    }

    public static ActivitySource Spans { get; } = new("MultiDc");

    public UpDownCounter<long> Activations { get; }

    public Counter<long> LostLeases { get; }

    public UpDownCounter<long> Unreachable { get; }

    public UpDownCounter<long> OpenCalls { get; }

    public Counter<long> RelayedCalls { get; }

    public Counter<long> RefusedCalls { get; }

    public Counter<long> UnknownCalls { get; }
}
