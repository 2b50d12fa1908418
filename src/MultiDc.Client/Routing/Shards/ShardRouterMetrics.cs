using System.Diagnostics.Metrics;

namespace MultiDc.Routing.Shards;

/// <summary>What the router of this process measures, under the meter <c>MultiDc</c>.</summary>
internal sealed class ShardRouterMetrics : IDisposable
{
    private readonly Meter meter;
    private readonly Counter<long> followerAnswers;
    private readonly Counter<long> avoidedFollowers;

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
        followerAnswers = meter.CreateCounter<long>(
            "multidc.client.follower.answers", "{request}",
            "Reads that a follower in this datacenter served, and writes that it confirmed before the leader's reply, by operation.");
        avoidedFollowers = meter.CreateCounter<long>(
            "multidc.client.follower.avoided", "{event}",
            "How often this process stopped using a shard's local follower, by reason: refused, silent or failed.");
    }

    internal Counter<long> Refused { get; }

    internal Counter<long> Calls { get; }

    /// <inheritdoc/>
    public void Dispose() => meter.Dispose();

    internal void CountFollowerAnswer(bool isWrite) => followerAnswers.Add(1, Tag("operation", isWrite ? "write" : "read"));

    internal void CountAvoidedFollower(FollowerFault fault) => avoidedFollowers.Add(1, Tag("reason", $"{fault}".ToLowerInvariant()));

    private static KeyValuePair<string, object?> Tag(string name, string value) => new(name, value);
}
