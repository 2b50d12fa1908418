namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class OperationTests(VariedWorld world)
{
    [Fact]
    public async Task Undelivered_events_move_out_of_a_drained_cluster()
    {
        var stream = await LeaveUndeliveredEventsAsync("eu");
        try
        {
            await world.Orders.DrainAsync("eu", default);

            await world.UntilAsync(async () => await stream.FindClusterAsync() == "us");
            await ExpectDeliveryAsync(stream);
        }
        finally
        {
            await world.Orders.OpenAsync("eu", default);
        }
    }

    [Fact]
    public async Task Another_cluster_delivers_the_events_of_a_stopped_silo()
    {
        TestStream stream;
        await world.StartSiloAsync("asia");
        try
        {
            await world.SettleAsync();
            stream = await LeaveUndeliveredEventsAsync("asia");
        }
        finally
        {
            await world.StopAsync("asia");
        }

        await ExpectDeliveryAsync(stream);
    }

    [Fact]
    public async Task A_stream_keeps_one_activation_while_global_grains_are_off()
    {
        var stream = new TestStream(world);
        await world.Orders.TurnOffAsync([], default);
        try
        {
            await stream.In("eu").OnNextAsync("too early");
            Assert.Equal("eu", await stream.FindClusterAsync());

            // This class now has an activation in each cluster, and the one that has subscribed gets the events.
            await world.Grain<IGlobalListener>("us", stream.Key).SubscribeAsync(stream.In("us"));
            await stream.In("eu").OnNextAsync("first");
            await stream.In("us").OnNextAsync("second");

            await world.ExpectAtLeastOnceAsync(stream.Key, "first in us", "second in us");
        }
        finally
        {
            await world.Orders.TurnOnAsync(["eu", "us"], default);
        }
    }

    private async Task<TestStream> LeaveUndeliveredEventsAsync(string owner)
    {
        var stream = new TestStream(world, "strict");
        await stream.In(owner).OnNextAsync("too early");
        await stream.AddListenerAsync("us");
        await stream.In(owner).OnNextBatchAsync(["before", "poison", "after"]);
        Assert.Equal(owner, await stream.FindClusterAsync());
        return stream;
    }

    // Nothing here calls the stream, so the silos must wake it.
    private async Task ExpectDeliveryAsync(TestStream stream)
    {
        await Listener.CureAsync(world.Journal, stream.Key);
        await world.ExpectAtLeastOnceAsync(stream.Key, "before in us", "poison in us", "after in us");
    }
}
