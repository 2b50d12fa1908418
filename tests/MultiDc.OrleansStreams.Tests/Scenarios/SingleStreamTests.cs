namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>The scenarios of Orleans' SingleStreamTestRunner. Its implicit ones are in <see cref="ImplicitTests"/>.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class SingleStreamTests(ScenarioWorld world)
{
    [Theory, OnBoth("grain", "grain"), OnBoth("grain", "client"), OnBoth("client", "grain"), OnBoth("client", "client"), OnBoth("eu", "eu")]
    public async Task One_producer_reaches_one_consumer(string provider, string producer, string consumer)
    {
        await RunAsync(world.NewStream(provider), Different(producer, 1), Different(consumer, 1));
        await RunAsync(world.NewStream(provider), Different(producer, 1), Different(consumer, 1), isProducerFirst: true);
    }

    [Theory, OnBoth("grain", "grain"), OnBoth("grain", "client"), OnBoth("client", "grain"), OnBoth("client", "client")]
    public Task Many_producers_reach_many_consumers(string provider, string producer, string consumer) =>
        RunAsync(world.NewStream(provider), Different(producer, 3), Different(consumer, 3));

    [Theory, OnBoth("grain", "grain", true), OnBoth("grain", "grain", false)]
    [OnBoth("grain", "client", false), OnBoth("client", "grain", false)]
    public Task One_party_can_produce_or_consume_several_times(string provider, string producer, string consumer, bool isProducerFirst) =>
        RunAsync(world.NewStream(provider), Same(producer, 3), Same(consumer, 3), isProducerFirst);

    [Theory, OnBoth("grain", false), OnBoth("grain", true), OnBoth("reentrant", false), OnBoth("reentrant", true)]
    public Task A_grain_consumes_its_own_events(string provider, string kind, bool isProducerFirst)
    {
        var grain = world.NewParty(kind);
        return RunAsync(world.NewStream(provider), [grain], [grain], isProducerFirst);
    }

    [Theory, OnBoth]
    public async Task A_consumer_subscribes_during_a_call_from_the_producer(string provider)
    {
        var key = World.NewKey();

        await world.NewGrain().InviteAndPublishAsync(world.NewGrain(), world.NewStream(provider), key, "welcome");

        await world.ExpectAsync(key, "welcome");
    }

    [Theory, OnBoth]
    public async Task Grains_use_a_stream_again_after_their_deactivation(string provider)
    {
        var stream = world.NewStream(provider);
        var producer = world.NewGrain();
        var consumer = world.NewGrain();
        await RunAsync(stream, [producer], [consumer]);

        await world.DeactivateAsync(producer.GetGrainId());
        await world.DeactivateAsync(consumer.GetGrainId());

        await RunAsync(stream, [producer], [consumer]);
    }

    [Theory, OnBoth]
    public async Task Producer_and_consumer_in_one_silo_do_not_share_the_item(string provider)
    {
        var stream = world.Stream<List<string>>("eu", "scenario", World.NewKey(), provider);
        List<string>? received = null;
        await stream.SubscribeAsync((item, _) => Task.FromResult(received = item));
        List<string> sent = ["original"];

        var publishing = stream.OnNextAsync(sent);
        sent.Add("changed");
        await publishing;

        await world.UntilAsync(() => received is not null);
        Assert.Equal(["original"], received);
    }

    private IParty[] Different(string kind, int count) => [.. Enumerable.Repeat(kind, count).Select(world.NewParty)];

    private IParty[] Same(string kind, int count) => [.. Enumerable.Repeat(world.NewParty(kind), count)];

    private async Task RunAsync(IAsyncStream<string> stream, IParty[] producers, IParty[] consumers, bool isProducerFirst = false)
    {
        if (isProducerFirst)
        {
            await producers[0].PublishAsync(stream, ["early"]);
        }

        var inboxes = await Task.WhenAll(consumers.Select(consumer => Inbox.SubscribeAsync(consumer, stream)));
        await world.SettleAsync(stream, inboxes);
        foreach (var pace in Enum.GetValues<Pace>())
        {
            var series = producers.Select(static _ => ScenarioWorld.Items(World.NewKey(), 3)).ToArray();
            await Task.WhenAll(producers.Zip(series, (producer, items) => producer.PublishAsync(stream, items, pace)));
            foreach (var inbox in inboxes)
            {
                inbox.Expected.AddRange(series.SelectMany(static items => items));
                await world.UntilAsync(() => world.Journal[inbox.Key].Length >= inbox.Expected.Count);
                var received = world.Journal[inbox.Key];
                Assert.Equal(inbox.Expected.Order(), received.Order());

                // Orleans does not order publications that overlap.
                if (pace != Pace.Parallel || stream.ProviderName == ScenarioWorld.Ours)
                {
                    Assert.All(series, items => Assert.Equal(items, received.Intersect(items)));
                }
            }
        }

        await Task.WhenAll(consumers.Zip(inboxes, static (consumer, inbox) => consumer.UnsubscribeAsync(inbox.Handle)));
        Assert.Empty(await world.Manager.GetSubscriptions(stream.ProviderName, stream.StreamId));
    }
}
