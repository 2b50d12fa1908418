using System.Diagnostics.Metrics;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Subscribers that are slow, failing or absent.</summary>
[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class BacklogTests(VariedWorld world)
{
    private static readonly string FullBacklog = new('x', 10_000);

    [Fact]
    public async Task A_slow_subscriber_holds_up_producers_but_no_other_subscriber()
    {
        var stream = new TestStream(world, "quick");
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await stream.In("eu").SubscribeAsync((_, _) => release.Task);
        var other = await stream.ListenAsync("eu");
        await stream.In("us").OnNextAsync(FullBacklog);
        await world.ExpectAsync(other, FullBacklog);

        var waiting = stream.In("eu").OnNextAsync("waiting");
        await ExpectFullAsync(stream, @"its subscriber .+ is \d+ bytes behind, and MaxBacklogBytes is 10000");
        release.SetResult();

        await waiting;
        await world.ExpectAsync(other, FullBacklog, "waiting");
    }

    [Fact]
    public async Task Without_WaitForAbsentSubscribers_a_subscriber_loses_what_exceeds_the_backlog_and_is_told()
    {
        using var readings = new MeterReadings(static instrument => instrument.Name == "multidc.orleans.streams.gaps");
        var stream = new TestStream(world, "quick");
        var listener = await FillBacklogOfAbsentListenerAsync(stream);

        await stream.In("eu").OnNextAsync("last");
        await stream.UntilStoredAsync(static stored => stored.Head.DeletedEvents > 0);

        // Once the stream is idle, no delivery that still has the deleted event is in progress.
        await stream.UntilStoredAsync(static stored => stored.Head.Due == DueMinutes.AbsentSubscriber);
        await listener.SetAbsentAsync(false);

        await world.ExpectAtLeastOnceAsync(stream.Key, nameof(DataNotAvailableException), $"{FullBacklog} in us", "last in us");
        await world.UntilAsync(() => readings.Sum > 0);
    }

    [Fact]
    public async Task An_absent_subscriber_loses_nothing_and_stops_producers_only_at_its_own_limit()
    {
        var stream = new TestStream(world, "strict");
        var listener = await FillBacklogOfAbsentListenerAsync(stream);
        var large = new string('y', (StreamLimits.AbsentBacklogFactor - 1) * FullBacklog.Length);

        await stream.In("eu").OnNextAsync(large);
        await ExpectFullAsync(stream, $"its absent subscriber clusterlistener:{stream.Key} is .* unsubscribe");
        await listener.SetAbsentAsync(false);
        await stream.In("eu").OnNextAsync("last");

        await world.ExpectAtLeastOnceAsync(stream.Key, "first in us", $"{FullBacklog} in us", $"{large} in us", "last in us");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_failing_event_is_reported_and_retried_until_it_succeeds_or_an_operator_parks_it(bool parks)
    {
        var stream = new TestStream(world, "strict");
        await stream.AddListenerAsync("us");
        var id = (await stream.LoadAsync()).Subscriptions[0].Subscriber.Id;

        // With this provider's PoisonTimeout, the second failure would park the event.
        await stream.In("eu").OnNextBatchAsync(["poison", "after"]);
        await world.UntilAsync(() => world.Journal[Listener.FailuresOf(stream.Key)].Length >= 5 || world.Journal[stream.Key] is not []);
        Assert.Empty(world.Journal[stream.Key]);
        Assert.Contains(world.Log.Of(6730), line => line.Contains($"--subscription {id}") && line.Contains("It is poison."));
        await world.UntilAsync(() => CountBlocked() == 1);

        if (parks)
        {
            await new StuckEvents(world.Keyspace, TestStream.Keys, TimeProvider.System).ParkAsync(stream.Name, id, false, default);
            await world.ExpectAtLeastOnceAsync(stream.Key, nameof(StreamEventDeliveryFailureException), "after in us");
        }
        else
        {
            await Listener.CureAsync(world.Journal, stream.Key);
            await world.ExpectAtLeastOnceAsync(stream.Key, "poison in us", "after in us");
        }

        await world.UntilAsync(() => CountBlocked() == 0);
    }

    [Fact]
    public async Task A_client_recreates_its_expired_subscription_without_loss()
    {
        var stream = new TestStream(world, "expiring");
        await stream.In("us").OnNextAsync("too early");
        var inbox = await stream.ListenAsync("client");
        await world.UntilAsync(async () => await stream.ProviderIn("us").ListAsync(stream.Name, consumer: null) is []);

        await stream.In("us").OnNextBatchAsync(["first", "second"]);

        await world.ExpectAtLeastOnceAsync(inbox, "first", "second");
    }

    private static async Task<IListener> FillBacklogOfAbsentListenerAsync(TestStream stream)
    {
        var listener = await stream.AddListenerAsync("us");
        await listener.SetAbsentAsync(true);
        await stream.In("eu").OnNextAsync("first");
        await stream.In("eu").OnNextAsync(FullBacklog);
        await stream.UntilStoredAsync(static stored => stored.Subscriptions is [{ IsAbsent: true }]);
        return listener;
    }

    private static async Task ExpectFullAsync(TestStream stream, string pattern)
    {
        var refusal = Assert.IsType<StreamRejectedException>((await stream.TryPublishAsync("refused")).ToException(stream.Name));
        Assert.Equal(StreamRejectionReason.Full, refusal.Reason);
        Assert.Matches(pattern, refusal.Message);
    }

    private double CountBlocked()
    {
        object[] own = [world["eu"].GetRequiredService<IMeterFactory>(), world["us"].GetRequiredService<IMeterFactory>()];
        using var gauge = new MeterReadings(one => own.Contains(one.Meter.Scope) && one.Name == "multidc.orleans.streams.blocked");
        gauge.Observe();
        return gauge.Sum;
    }
}
