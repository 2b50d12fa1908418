namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>Which events a handler gets, and what comes with them.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class ContentTests(ScenarioWorld world)
{
    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task Each_subscription_has_its_own_filter_data_and_keeps_it_when_it_resumes(string provider, string kind)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        var red = await Inbox.SubscribeAsync(consumer, stream, filter: "red");
        var blue = await Inbox.SubscribeAsync(consumer, stream, filter: "blue");
        await consumer.ResumeAsync(blue.Handle, blue.Key);

        await world.NewGrain().PublishAsync(stream, ["red 1", "blue 1", "green", "blue 2", "red 2"]);

        await world.ExpectAsync(red.Key, "red 1", "red 2");
        await world.ExpectAsync(blue.Key, "blue 1", "blue 2");
    }

    // Orleans' providers deliver such an event.
    [Fact]
    public async Task A_filter_that_throws_holds_its_subscription_until_it_can_decide()
    {
        var stream = world.NewStream(ScenarioWorld.Ours);
        var key = stream.StreamId.GetKeyAsString();
        var inbox = await Inbox.SubscribeAsync(world.NewGrain(), stream, filter: "red");

        await stream.OnNextBatchAsync(["red 1", "blue, unsure", "red, unsure", "red 2"]);

        await world.UntilAsync(() => world.Log.Of(6707).Any(line => line.Contains(key, StringComparison.Ordinal)));
        await world.ExpectAsync(inbox.Key, "red 1");
        await world.Journal.AddAsync($"{key}/repaired", true);
        await world.ExpectAsync(inbox.Key, "red 1", "red, unsure", "red 2");
    }

    [Theory, OnBoth("grain", "client"), OnBoth("client", "grain")]
    public async Task Each_event_has_the_request_context_of_its_producer(string provider, string kind, string consumer)
    {
        var stream = world.NewStream(provider);
        var producer = world.NewParty(kind);
        RequestContext.Set(Recorder.UserKey, "the subscriber");
        var inbox = await Inbox.SubscribeAsync(world.NewParty(consumer), stream);

        RequestContext.Set(Recorder.UserKey, "Ann");
        await producer.PublishAsync(stream, ["a"]);
        RequestContext.Clear();
        await producer.PublishAsync(stream, ["b"]);
        RequestContext.Set(Recorder.UserKey, 7);
        await producer.PublishAsync(stream, ["c"]);

        await world.ExpectAsync(inbox.Key, "a by Ann", "b", "c by 7");
    }

    [Theory, OnBoth]
    public async Task A_null_item_is_delivered(string provider)
    {
        var stream = world.NewStream(provider);
        var inbox = await Inbox.SubscribeAsync(world.NewGrain(), stream);

        await stream.OnNextBatchAsync([null!, "last"]);

        await world.ExpectAsync(inbox.Key, "", "last");
    }
}
