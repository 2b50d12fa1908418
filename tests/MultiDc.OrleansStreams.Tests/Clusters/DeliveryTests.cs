using Orleans.BroadcastChannel;

namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class DeliveryTests(World world)
{
    [Theory]
    [InlineData("client", "us")]
    [InlineData("us", "client")]
    public async Task A_client_gets_a_burst_in_order_from_a_stream_in_another_cluster(string consumer, string producer)
    {
        var key = World.NewKey();
        var stream = world.Stream<string>(producer, "plain", key);
        await stream.OnNextAsync("too early");
        await world.Stream<string>(consumer, "plain", key).SubscribeAsync((item, _) => world.Journal.AddAsync(key, item));

        string[] items = [.. Enumerable.Range(0, 1000).Select(static number => $"{number}")];
        await Task.WhenAll(items.Select(item => stream.OnNextAsync(item)));

        await world.ExpectAsync(key, items);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_grain_in_another_cluster_resumes_from_its_stored_handle(bool isGlobal)
    {
        var key = World.NewKey("us");
        var stream = world.Stream<string>("eu", "plain", key);
        await stream.OnNextAsync("too early");
        IListener listener = isGlobal ? world.Grain<IGlobalListener>("eu", key) : world.Grain<IClusterListener>("us", key);
        await listener.SubscribeAsync(world.Stream<string>(isGlobal ? "eu" : "us", "plain", key));

        await stream.OnNextAsync("first");
        await world.ExpectAsync(key, "first in us");
        await listener.DeactivateAsync();
        await stream.OnNextAsync("second");

        await world.ExpectAtLeastOnceAsync(key, "first in us", "second in us");
    }

    [Fact]
    public async Task An_implicit_global_consumer_forwards_each_event_through_its_outbox()
    {
        var key = World.NewKey("us");
        await world.Stream<string>("client", "out", key).SubscribeAsync((item, _) => world.Journal.AddAsync(key, item));

        string[] items = [.. Enumerable.Range(0, 200).Select(static number => $"{number}")];
        await world.Stream<string>("eu", "in", key).OnNextBatchAsync(items);

        await world.ExpectAsync(key, items);
        Assert.Equal(items.Length, await world.Grain<IForwarder>("eu", key).CountAsync());
    }

    [Fact]
    public async Task A_poison_event_is_parked_and_reported_and_delivery_continues()
    {
        var key = World.NewKey("us");
        var stream = world.Stream<string>("eu", "plain", key, "quick");
        await world.Grain<IGlobalListener>("eu", key).SubscribeAsync(stream);

        await stream.OnNextBatchAsync(["before", "poison", "after"]);

        await world.ExpectAsync(key, "before in us", nameof(StreamEventDeliveryFailureException), "after in us");
    }

    [Theory]
    [InlineData(ImplicitWorker.Space)]
    [InlineData(ImplicitClusterGrain.Space)]
    public async Task An_implicit_consumer_that_is_not_global_gets_all_events_in_the_cluster_of_the_stream(string space)
    {
        var stream = new TestStream(world) { Space = space };

        await stream.In("us").OnNextAsync("first");
        await stream.In("eu").OnNextAsync("second");

        await world.ExpectAtLeastOnceAsync(stream.Key, "first in us", "second in us");
    }

    [Fact]
    public async Task A_broadcast_reaches_a_global_grain_in_another_cluster()
    {
        var key = World.NewKey("us");

        await world["eu"].GetRequiredKeyedService<IBroadcastChannelProvider>("channel")
            .GetChannelWriter<string>(ChannelId.Create(GlobalRadio.Space, key)).Publish("news");

        await world.ExpectAsync(key, "news in us");
    }
}
