namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>The scenarios of Orleans' ClientStreamTestRunner and DeactivationTestRunner.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class DepartureTests(ScenarioWorld world)
{
    [Theory, OnBoth]
    public async Task Another_client_replaces_a_dropped_producer_and_consumer(string provider)
    {
        var stream = world.NewStream(provider);
        var name = World.NewKey();
        var cable = new Cable();
        await world.StartClientAsync(name, "eu", client => world.ConfigureClient(client.AddOutgoingGrainCallFilter(cable)));
        var dropped = world.NewParty(name);
        var ofGrain = await Inbox.SubscribeAsync(world.NewGrain(), stream);
        var ofDropped = await Inbox.SubscribeAsync(dropped, stream);
        await world.ExchangeAsync(dropped, stream, ofGrain, ofDropped);
        await world.ExchangeAsync(world.NewGrain(), stream, ofGrain, ofDropped);

        cable.IsPulled = true;
        await world.StopAsync(name);

        var successor = world.NewParty("client");
        var ofSuccessor = await Inbox.SubscribeAsync(successor, stream);
        await world.SettleAsync(stream, ofGrain, ofSuccessor);
        await world.ExchangeAsync(successor, stream, ofGrain, ofSuccessor);
        await world.ExchangeAsync(world.NewGrain(), stream, ofGrain, ofSuccessor);
    }

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task A_subscription_outlives_the_activation_that_keeps_it(string provider, string consumer)
    {
        var stream = world.NewStream(provider);
        var producer = world.NewGrain();
        var inbox = await Inbox.SubscribeAsync(world.NewParty(consumer), stream);
        await world.ExchangeAsync(producer, stream, inbox);
        var type = GrainType.Create(provider == ScenarioWorld.Ours ? "multidc.stream" : "pubsubrendezvous");
        var active = await world.Grains.GetGrain<IManagementGrain>(0).GetActiveGrains(type);
        var keeper = Assert.Single(active, one => $"{one.Key}".EndsWith(stream.StreamId.GetKeyAsString(), StringComparison.Ordinal));

        await Task.WhenAll(world.DeactivateAsync(keeper), world.DeactivateAsync(producer.GetGrainId()));

        await world.ExchangeAsync(producer, stream, inbox);
    }

    // Keeps a client from unsubscribing when it stops, as if it had crashed.
    private sealed class Cable : IOutgoingGrainCallFilter
    {
        public bool IsPulled { get; set; }

        public Task Invoke(IOutgoingGrainCallContext context)
        {
            ObjectDisposedException.ThrowIf(IsPulled && !context.TargetId.IsSystemTarget(), this);
            return context.Invoke();
        }
    }
}
