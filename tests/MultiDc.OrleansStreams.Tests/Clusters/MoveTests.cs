namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Producers and consumers that get a new activation.</summary>
[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class MoveTests(VariedWorld world)
{
    private readonly TestStream stream = new(world);

    [Fact]
    public async Task A_migrated_grain_has_an_outbox_and_no_change_whose_event_was_left_behind()
    {
        var inbox = await stream.ListenAsync("eu");
        try
        {
            await world.StartSiloAsync("moon");
            var writer = world.Grain<IMovingWriter>("moon", stream.Key);
            await writer.WriteAsync();
            await world.StartSiloAsync("moon2");
            await world.SettleAsync();

            await MoveAsync(writer, "moon2");
            await writer.AddAsync(stream.In("moon"), "unsaved");
            await MoveAsync(writer, "moon");
            await writer.AddAsync(stream.In("moon"), "saved");
            await writer.WriteAsync();

            await world.ExpectAsync(inbox, "saved");
            Assert.Equal(1, await writer.ReadAsync());
        }
        finally
        {
            await world.StopAsync("moon2");
            await world.StopAsync("moon");
        }
    }

    [Fact]
    public async Task A_cluster_that_resumed_a_subscription_takes_over_when_the_subscribing_cluster_is_gone()
    {
        var strict = new TestStream(world, "strict");
        await strict.In("eu").OnNextAsync("too early");
        await world.StartSiloAsync("mars");
        try
        {
            await world.SettleAsync();
            await strict.AddListenerAsync("mars");
            await world.Grain<IClusterListener>("us", strict.Key).SetAbsentAsync(false);
        }
        finally
        {
            await world.StopAsync("mars");
        }

        await strict.In("eu").OnNextAsync("later");

        await world.ExpectAtLeastOnceAsync(strict.Key, "later in us");
    }

    [Fact]
    public async Task The_events_of_a_failed_handler_are_not_published_by_a_later_write()
    {
        var inbox = await stream.ListenAsync("eu");

        await world.Stream<string>("eu", "clumsy", stream.Key).OnNextBatchAsync(["first", "second"]);

        await world.ExpectAsync(inbox, "first", "second");
    }

    [Fact]
    public async Task A_stream_has_no_home()
    {
        await world.StartSiloAsync("venus", silo =>
        {
            world.ConfigureSilo(silo);
            silo.UseMultiDcGlobalGrains(static options => options.Home = static _ => "us");
        });
        try
        {
            await world.SettleAsync();
            await stream.In("venus").OnNextAsync("item");

            Assert.Equal("venus", await stream.FindClusterAsync());
        }
        finally
        {
            await world.StopAsync("venus");
        }
    }

    private Task MoveAsync(IMovingWriter writer, string silo) =>
        world.UntilAsync(() => writer.MoveToAsync(world[silo].GetRequiredService<ILocalSiloDetails>().SiloAddress));
}
