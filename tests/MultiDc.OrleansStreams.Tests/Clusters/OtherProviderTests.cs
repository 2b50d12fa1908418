using MultiDc.OrleansStreams.Tests.Formats;
using MultiDc.OrleansStreams.Tests.Operations;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Each test adds a cluster that has Orleans' memory streams.</summary>
[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class OtherProviderTests(VariedWorld world) : IAsyncLifetime
{
    private readonly string cluster = $"{Guid.NewGuid():N}-memory";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await world.StopAsync(cluster);
        await world.SettleAsync();
    }

    [Fact]
    public async Task A_reference_that_a_former_provider_has_stored_names_the_stream_of_its_successor()
    {
        await world.StartSiloAsync(cluster, static silo => AddMemoryStreams(silo.WithOnlyGrains(), "events"));
        var stream = new TestStream(world);

        Assert.All([ReferenceTests.Newtonsoft, ReferenceTests.SystemText], format =>
        {
            var stored = ReferenceTests.SerializerOf(world[cluster], format).Serialize(new ListenerState { Stream = stream.In(cluster) });
            Assert.Equal(stream.In("eu"), ReferenceTests.SerializerOf(world["eu"], format).Deserialize<ListenerState>(stored)!.Stream);
        });
    }

    [Fact]
    public async Task Memory_streams_have_no_outbox_and_do_not_reach_a_global_implicit_consumer()
    {
        await world.StartSiloAsync(cluster, silo => world.ConfigureSilo(AddMemoryStreams(silo, "memory")));
        await world.SettleAsync();
        var key = World.NewKey(cluster);
        var stream = world.Stream<string>(cluster, "in", key, "memory");
        Assert.Throws<NotSupportedException>(() => stream.PublishWithNextWrite("item"));

        await stream.OnNextAsync("item");

        await world.UntilAsync(() => world.Log.Warnings().Contains("Forwarder is global, so it does not get the events of other stream"));
        Assert.Equal(0, await world.Grain<IForwarder>(cluster, key).CountAsync());
    }

    private static ISiloBuilder AddMemoryStreams(ISiloBuilder silo, string name) => silo.AddMultiDcGrainStorage("PubSubStore")
        .AddMemoryStreams(name, static streams =>
        {
            streams.ConfigurePartitioning(1);
            streams.ConfigurePullingAgent(agent => agent.Configure(one => one.MaxEventDeliveryTime = TimeSpan.FromSeconds(1)));
        });
}
