using System.Diagnostics.Metrics;

namespace MultiDc.Routing.Shards;

/// <summary>What the router of this process measures, under the meter <c>MultiDc</c>.</summary>
public sealed class ShardRouterMetrics : IDisposable
{
    private readonly Meter meter;

    /// <summary>Registers the instruments.</summary>
    public ShardRouterMetrics(IMeterFactory? meters)
    {
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        Refused = meter.CreateCounter<long>(
            "multidc.client.requests.refused", "{request}",
            "Requests rejected in this process because too many were in progress on their shard.");
        Calls = meter.CreateCounter<long>(
            "multidc.client.calls", "{call}",
            "Calls that sent single-key writes and linearizable reads. One call can carry many requests, for many shards.");
    }

    internal Counter<long> Refused { get; }

    internal Counter<long> Calls { get; }

    /// <inheritdoc/>
    public void Dispose() => meter.Dispose();
}
