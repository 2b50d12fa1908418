namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>The scenarios of Orleans' SubscriptionMultiplicityTestRunner.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class MultiplicityTests(ScenarioWorld world)
{
    private readonly IParty producer = world.NewGrain();

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task Parallel_subscriptions_each_get_all_events(string provider, string kind)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        var first = await Inbox.SubscribeAsync(consumer, stream);
        var second = await Inbox.SubscribeAsync(consumer, stream);

        Assert.NotEqual(first.Handle, second.Handle);
        await world.ExchangeAsync(producer, stream, first, second);
    }

    [Theory, OnBoth]
    public async Task Successive_subscriptions_get_only_their_own_events(string provider)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewGrain();
        var first = await Inbox.SubscribeAsync(consumer, stream);
        await world.ExchangeAsync(producer, stream, first);
        await consumer.UnsubscribeAsync(first.Handle);

        var second = await Inbox.SubscribeAsync(consumer, stream);
        await world.SettleAsync(stream, second);

        await world.ExchangeAsync(producer, stream, second);
        Assert.Equal(first.Expected, world.Journal[first.Key]);
    }

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task Adding_or_removing_a_subscription_leaves_the_other_alone(string provider, string kind)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        var first = await Inbox.SubscribeAsync(consumer, stream);
        await world.ExchangeAsync(producer, stream, first);

        var second = await Inbox.SubscribeAsync(consumer, stream);
        await world.SettleAsync(stream, first, second);
        await world.ExchangeAsync(producer, stream, first, second);

        await consumer.UnsubscribeAsync(first.Handle);
        await world.ExchangeAsync(producer, stream, second);
        Assert.Equal(first.Expected, world.Journal[first.Key]);
    }

    [Theory, OnBoth("grain", false), OnBoth("grain", true), OnBoth("client", false)]
    public async Task Resuming_replaces_the_handler_and_keeps_the_subscription(string provider, string kind, bool deactivates)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        var first = await Inbox.SubscribeAsync(consumer, stream);
        await world.ExchangeAsync(producer, stream, first);
        if (deactivates)
        {
            await world.DeactivateAsync(((IPartyGrain)consumer).GetGrainId());
        }

        var key = World.NewKey();
        var resumed = new Inbox(key, await consumer.ResumeAsync(first.Handle, key));

        Assert.Equal(first.Handle, resumed.Handle);
        await world.ExchangeAsync(producer, stream, resumed);
        Assert.Equal(first.Expected, world.Journal[first.Key]);
    }

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task A_consumer_lists_only_its_own_active_subscriptions(string provider, string kind)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        await Inbox.SubscribeAsync(world.NewGrain(), stream);
        await Inbox.SubscribeAsync(consumer, world.NewStream(provider));
        var handles = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => consumer.SubscribeAsync(stream, World.NewKey())));
        Assert.Equal(handles.ToHashSet(), (await consumer.ListAsync(stream)).ToHashSet());

        await consumer.UnsubscribeAsync(handles[0]);
        var rest = await consumer.ListAsync(stream);
        Assert.Equal(handles[1..].ToHashSet(), rest.ToHashSet());

        await Task.WhenAll(rest.Select(consumer.UnsubscribeAsync));
        Assert.Empty(await consumer.ListAsync(stream));
    }

    [Theory, OnBoth]
    public async Task Streams_with_one_key_in_two_namespaces_are_separate(string provider)
    {
        var left = world.NewStream(provider);
        var right = world.Stream<string>(provider, StreamId.Create("scenario.other", left.StreamId.GetKeyAsString()));
        var ofLeft = await Inbox.SubscribeAsync(world.NewGrain(), left);
        await world.ExchangeAsync(producer, left, ofLeft);

        await world.ExchangeAsync(producer, right, await Inbox.SubscribeAsync(world.NewGrain(), right));

        await world.ExchangeAsync(producer, left, ofLeft);
    }
}
