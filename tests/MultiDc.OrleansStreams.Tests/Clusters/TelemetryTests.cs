using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class TelemetryTests(VariedWorld world)
{
    [Fact]
    public async Task Metrics_follow_events_from_publication_to_delivery()
    {
        var meters = world["eu"].GetRequiredService<IMeterFactory>();
        using var counters = new MeterReadings(meters);
        var stream = new TestStream(world, "measured");
        var listener = await stream.AddListenerAsync("eu");
        await listener.SetAbsentAsync(true);

        await stream.In("eu").OnNextBatchAsync(["before", "poison", "after"]);
        await Assert.ThrowsAsync<StreamRejectedException>(() => stream.In("eu").OnNextAsync(new('x', StreamLimits.PublicationBytes)));

        Assert.Equal(3, Sum(counters, "published"));
        Assert.Equal(1, Sum(counters, "refused"));
        Assert.Equal(1, Sum(counters, "active"));
        await world.UntilAsync(() => Gauge("backlog") == 3 && Gauge("lag") > 0);

        await listener.SetAbsentAsync(false);

        await world.UntilAsync(() => Gauge("backlog") == 0 && Gauge("lag") == 0 && Gauge("buffered") == 0);
        Assert.Equal(2, Sum(counters, "delivered"));
        Assert.Equal(1, Sum(counters, "parked"));

        double Gauge(string name)
        {
            using var gauge = new MeterReadings(one => one.Meter.Scope == meters && one.Name == $"multidc.orleans.streams.{name}");
            gauge.Observe();
            Assert.NotEmpty(gauge.All);
            return Sum(gauge, name);
        }

        static double Sum(MeterReadings readings, string name) => readings.Of($"multidc.orleans.streams.{name}")
            .Where(static one => one.Tags.Contains(new("provider", "measured"))).Sum(static one => one.Value);
    }

    [Fact]
    public async Task A_trace_leads_from_the_producer_through_an_outbox_to_the_last_consumer()
    {
        var key = World.NewKey("us");
        var inbox = await new TestStream(world) { Space = "out", Key = key }.ListenAsync("eu");
        var spans = new ConcurrentQueue<Activity>();
        using var root = new Activity("request").Start();

        // A listener is process-wide, and must not add spans to the events of other tests.
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "MultiDc",
            Sample = (ref span) => span.Parent.TraceId == root.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await world.Stream<string>("eu", "in", key).OnNextAsync("item");

        await world.ExpectAsync(inbox, "item");
        var published = ChildOf(root, ActivityKind.Producer, "in");
        var handled = ChildOf(published, ActivityKind.Consumer, "in");
        var forwarded = ChildOf(handled, ActivityKind.Producer, "out");
        ChildOf(forwarded, ActivityKind.Consumer, "out");

        Activity ChildOf(Activity parent, ActivityKind kind, string space)
        {
            var child = Assert.Single(spans, span => span.ParentSpanId == parent.SpanId && span.Kind == kind);
            Assert.Equal($"events:{space}:{key}", child.GetTagItem("messaging.destination.name"));
            return child;
        }
    }
}
