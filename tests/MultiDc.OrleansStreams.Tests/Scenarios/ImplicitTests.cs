namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>Subscriptions by attribute, and stateless workers.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class ImplicitTests(ScenarioWorld world)
{
    private readonly string key = World.NewKey();

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task Subscribing_on_activation_attaches_to_the_implicit_subscription(string provider, string producer)
    {
        var stream = world.Stream<string>(provider, StreamId.Create(ImplicitParty.Space, key));
        var consumer = world.Grains.GetGrain<IImplicitParty>(key);
        await world.NewParty(producer).PublishAsync(stream, ["a", "b"]);
        await world.ExpectAsync(key, "a", "b");

        await world.DeactivateAsync(consumer.GetGrainId());
        await world.NewParty(producer).PublishAsync(stream, ["c"]);

        await world.ExpectAsync(key, "a", "b", "c");
        var subscription = Assert.Single(await world.Manager.GetSubscriptions(provider, stream.StreamId));
        Assert.Equal(subscription.SubscriptionId, Assert.Single(await consumer.ListAsync(stream)).HandleId);
    }

    [Theory, OnBoth]
    public Task A_Guid_key_reaches_plain_and_compound_grains(string provider)
    {
        const string Space = "scenario.guid";
        var id = Guid.NewGuid();
        var compound = world.Grains.GetGrain<IGuidCompoundSink>(id, Space);
        return ExpectReachAsync(provider, StreamId.Create(Space, id), world.Grains.GetGrain<IGuidSink>(id), compound);
    }

    [Theory, OnBoth(1), OnBoth(-1)]
    public Task An_integer_key_reaches_plain_and_compound_grains(string provider, int sign)
    {
        const string Space = "scenario.integer";
        var id = sign * Random.Shared.NextInt64();
        var compound = world.Grains.GetGrain<IIntegerCompoundSink>(id, Space);
        return ExpectReachAsync(provider, StreamId.Create(Space, id), world.Grains.GetGrain<IIntegerSink>(id), compound);
    }

    [Theory, OnBoth]
    public async Task A_regex_selects_namespaces_and_overlapping_attributes_subscribe_once(string provider)
    {
        var unusual = $"{key}:{{%41}} é";
        var sink = world.Grains.GetGrain<IRegexSink>(unusual);
        await ExpectReachAsync(provider, StreamId.Create("scenario.room:none", unusual));
        await ExpectReachAsync(provider, StreamId.Create("scenario.room:1", unusual), sink);
        await ExpectReachAsync(provider, StreamId.Create("scenario.room:22", unusual), sink);
    }

    [Theory, OnBoth]
    public Task A_custom_predicate_selects_namespaces(string provider) =>
        ExpectReachAsync(provider, StreamId.Create("scenario.hallway", key), world.Grains.GetGrain<IPredicateSink>(key));

    [Theory, OnBoth]
    public async Task A_custom_mapper_leads_several_streams_to_one_grain(string provider)
    {
        var sink = world.Grains.GetGrain<IMappedSink>(key);
        await ExpectReachAsync(provider, StreamId.Create("scenario.mapped", $"{key}+1"), sink);
        await ExpectReachAsync(provider, StreamId.Create("scenario.mapped", $"{key}+2"), sink);
    }

    [Theory, OnBoth]
    public async Task A_stateless_worker_consumes_implicit_and_explicit_subscriptions(string provider)
    {
        var worker = world.Grains.GetGrain<IWorkerSink>(key);
        await ExpectReachAsync(provider, StreamId.Create("scenario.worker", key), worker);

        await world.Manager.AddSubscription(provider, StreamId.Create("scenario", key), (GrainReference)worker);
        await ExpectReachAsync(provider, StreamId.Create("scenario", key), worker);
    }

    [Theory, OnBoth]
    public async Task A_stateless_worker_without_OnSubscribed_can_only_publish(string provider)
    {
        var stream = world.NewStream(provider);
        var worker = world.Grains.GetGrain<IWorkerParty>(key);

        await Assert.ThrowsAsync<InvalidOperationException>(() => worker.SubscribeAsync(stream, key));

        await world.ExchangeAsync(worker, stream, await Inbox.SubscribeAsync(world.NewGrain(), stream));
    }

    private async Task ExpectReachAsync(string provider, StreamId id, params IGrain[] sinks)
    {
        var subscriptions = await world.Manager.GetSubscriptions(provider, id);
        Assert.Equal(sinks.Select(Sink.KeyOf).Order(), subscriptions.Select(static one => $"{one.GrainId}").Order());
        var before = sinks.Select(Sink.KeyOf).ToDictionary(static sink => sink, sink => world.Journal[sink]);
        var items = ScenarioWorld.Items($"{id}");

        await world.NewParty("client").PublishAsync(world.Stream<string>(provider, id), items);

        await Task.WhenAll(before.Select(sink => world.ExpectAsync(sink.Key, [.. sink.Value, .. items])));
    }
}
