using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>The metrics and spans of global grains, under the name <c>MultiDc</c>.</summary>
internal sealed class GlobalGrainMetrics
{
    private static readonly KeyValuePair<string, object?> Hit = new("result", "hit");
    private static readonly KeyValuePair<string, object?> Miss = new("result", "miss");
    private static readonly KeyValuePair<string, object?> Acknowledged = new("result", "acknowledged");
    private static readonly KeyValuePair<string, object?> Expired = new("result", "expired");

    private readonly Counter<long> cachedReads;
    private readonly Counter<long> revocations;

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
        Moves = meter.CreateCounter<long>("multidc.orleans.global.moves", "{grain}", "Grains that have left to follow their callers.");
        cachedReads = meter.CreateCounter<long>("multidc.orleans.global.cache.reads", "{call}",
            "Calls of cached read methods whose grain is in another cluster. By result: hit or miss.");
        CachedBytes = meter.CreateUpDownCounter<long>("multidc.orleans.global.cache.size", "By", "The memory of cached results.");
        CacheOverflows = meter.CreateCounter<long>("multidc.orleans.global.cache.overflows", "{result}",
            "Results that were not cached, because CachedReadBytes left no room.");
        revocations = meter.CreateCounter<long>("multidc.orleans.global.cache.revocations", "{revocation}",
            "Times a grain waited for a silo to drop its cached results. By result: acknowledged or expired.");
    }

    public static ActivitySource Spans { get; } = new("MultiDc");

    public UpDownCounter<long> Activations { get; }

    public Counter<long> LostLeases { get; }

    public UpDownCounter<long> Unreachable { get; }

    public UpDownCounter<long> OpenCalls { get; }

    public Counter<long> RelayedCalls { get; }

    public Counter<long> RefusedCalls { get; }

    public Counter<long> UnknownCalls { get; }

    public Counter<long> Moves { get; }

    public UpDownCounter<long> CachedBytes { get; }

    public Counter<long> CacheOverflows { get; }

    public void CacheHit() => cachedReads.Add(1, Hit);

    public void CacheMiss() => cachedReads.Add(1, Miss);

    public void AcknowledgedRevocation() => revocations.Add(1, Acknowledged);

    public void ExpiredRevocation() => revocations.Add(1, Expired);
}
