namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>The scenarios of Orleans' StreamBatchingTestRunner.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class BatchingTests(ScenarioWorld world)
{
    private static readonly string[] Items = ScenarioWorld.Items("item", 30);

    [Theory, OnBoth]
    public async Task Single_events_reach_a_batch_observer(string provider)
    {
        var stream = world.NewStream(provider);
        var key = World.NewKey();
        var published = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await stream.SubscribeAsync(async batch =>
        {
            await published.Task;
            await world.Journal.AddAsync(key, string.Join(' ', batch.Select(static one => one.Item)));
        });

        await world.NewGrain().PublishAsync(stream, Items);
        published.SetResult();

        // By default, Orleans does not combine the events that have waited.
        var batches = await ExpectBatchesAsync(key);
        Assert.Equal(provider == ScenarioWorld.Ours, batches.Length < Items.Length);
    }

    [Theory, OnBoth]
    public async Task Batches_reach_an_observer_of_single_events(string provider)
    {
        var stream = world.NewStream(provider);
        var inbox = await Inbox.SubscribeAsync(world.NewGrain(), stream);

        await PublishBatchesAsync(stream);

        await world.ExpectAsync(inbox.Key, Items);
    }

    [Theory, OnBoth]
    public async Task Batches_reach_a_batch_observer_whole(string provider)
    {
        var stream = world.NewStream(provider, "scenario.batch");

        await PublishBatchesAsync(stream);

        var batches = await ExpectBatchesAsync(Sink.KeyOf(world.Grains.GetGrain<IBatchSink>(stream.StreamId.GetKeyAsString())));
        Assert.All(batches, static batch => Assert.Equal(0, batch.Split(' ').Length % 10));
    }

    private static async Task PublishBatchesAsync(IAsyncStream<string> stream)
    {
        foreach (var batch in Items.Chunk(10))
        {
            await stream.OnNextBatchAsync(batch);
        }
    }

    private async Task<string[]> ExpectBatchesAsync(string key)
    {
        await world.UntilAsync(() => Received().Length >= Items.Length);
        Assert.Equal(Items, Received());
        return world.Journal[key];

        string[] Received() => [.. world.Journal[key].SelectMany(static batch => batch.Split(' '))];
    }
}
