using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>The metrics of all stream providers of a process, under the meter <c>MultiDc</c>.</summary>
internal sealed class StreamMetrics
{
    private readonly ConcurrentDictionary<string, ProviderContext> providers = new();

    public StreamMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Published = meter.CreateCounter<long>("multidc.orleans.streams.published", "{event}", "Events appended to streams.");
        Delivered = meter.CreateCounter<long>("multidc.orleans.streams.delivered", "{event}", "Events that subscribers have handled.");
        Refused = meter.CreateCounter<long>("multidc.orleans.streams.refused", "{call}", "Publications that were not stored.");
        Unknown = meter.CreateCounter<long>("multidc.orleans.streams.unknown", "{call}", "Publications whose outcome is unknown.");
        Parked = meter.CreateCounter<long>("multidc.orleans.streams.parked", "{event}", "Poison events that were parked.");
        Gaps = meter.CreateCounter<long>("multidc.orleans.streams.gaps", "{gap}", "Times a subscriber was told of deleted events.");
        Active = meter.CreateUpDownCounter<long>("multidc.orleans.streams.active", "{stream}", "Streams that are active in this silo.");
        OutboxBytes = meter.CreateUpDownCounter<long>(
            "multidc.orleans.streams.outbox", "By", "Events that active grains have committed, and that no stream has taken yet.");
        meter.CreateObservableGauge(
            "multidc.orleans.streams.backlog", () => Measure(static one => one.Lags.Sum(static lag => lag.Value.Events)), "{event}",
            "Events that the slowest subscribers of the active streams have yet to handle.");
        meter.CreateObservableGauge(
            "multidc.orleans.streams.lag", () => Measure(LagOf), "s", "The age of the oldest undelivered event of the active streams.");
        meter.CreateObservableGauge(
            "multidc.orleans.streams.blocked", () => Measure(static one => one.Lags.Sum(static lag => lag.Value.Blocked)), "{subscription}",
            "Subscriptions that wait at an event whose delivery keeps failing.");
        meter.CreateObservableGauge(
            "multidc.orleans.streams.absent", () => Measure(static one => one.StreamsWithAbsentSubscribers), "{stream}",
            "Inactive streams that have events for an absent subscriber. One silo reports them all.");
        meter.CreateObservableGauge("multidc.orleans.streams.buffered", MeasureBuffers, "By", "Events in the buffers of this process.");
    }

    public Counter<long> Published { get; }

    public Counter<long> Delivered { get; }

    public Counter<long> Refused { get; }

    public Counter<long> Unknown { get; }

    public Counter<long> Parked { get; }

    public Counter<long> Gaps { get; }

    public UpDownCounter<long> Active { get; }

    public UpDownCounter<long> OutboxBytes { get; }

    public void Observe(ProviderContext provider) => providers[provider.Name] = provider;

    public void CountFailure(ProviderContext provider, StreamReply reply) =>
        (reply.Status == ReplyStatus.Unknown ? Unknown : Refused).Add(1, provider.Tag);

    private static double LagOf(ProviderContext provider)
    {
        var now = provider.Time.GetUtcNow().ToUnixTimeMilliseconds();
        return Math.Max(0, now - (provider.Lags.Min(static lag => lag.Value.WaitingSince) ?? now)) / 1000.0;
    }

    private IEnumerable<Measurement<double>> Measure(Func<ProviderContext, double> read) =>
        providers.Values.Select(one => new Measurement<double>(read(one), one.Tag));

    private IEnumerable<Measurement<long>> MeasureBuffers() =>
        from one in providers.Values
        from buffer in new[] { one.Outgoing, one.Incoming, one.Replayed.Budget, one.Delivering }
        select new Measurement<long>(buffer.Used, one.Tag, new("buffer", buffer.Name));
}
