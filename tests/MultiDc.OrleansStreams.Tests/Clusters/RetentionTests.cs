using MultiDc.OrleansProviders.Shared;
using Orleans.Providers.Streams.Common;

namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class RetentionTests(World world)
{
    [Fact]
    public async Task Only_an_expiring_head_remains_of_a_stream()
    {
        var stream = new TestStream(world, "quick") { Space = ImplicitClusterGrain.Space };

        await stream.In("eu").OnNextAsync("item");

        await world.ExpectAtLeastOnceAsync(stream.Key, "item in eu");
        await stream.UntilStoredAsync(static stored => stored.Head.Due is null);
        KeyValueEntry[] left = [];
        await world.UntilAsync(async () => (left = await stream.ListKeysAsync()).Length == 1);
        Assert.Equal(TestStream.Keys.Head(stream.Tag), StoredValue.KeyOf(left[0]));
        Assert.False(left[0].Lease.IsNone);
    }

    [Fact]
    public async Task A_rewind_starts_at_the_beginning_or_at_the_event_of_its_token()
    {
        var stream = new TestStream(world);
        await PublishAsync(stream, "first");
        var third = await PublishAsync(stream, "second", "third");
        await PublishAsync(stream, "fourth");

        await world.ExpectAsync(await stream.ListenAsync("us", MultiDcStreams.Beginning), "first", "second", "third", "fourth");
        await world.ExpectAsync(await stream.ListenAsync("us", third), "third", "fourth");
    }

    [Fact]
    public async Task A_rewind_reports_a_loss_only_if_events_after_its_token_were_deleted()
    {
        var stream = new TestStream(world, "quick");
        var first = await PublishAsync(stream, "first");
        var second = await PublishAsync(stream, "second");
        await stream.UntilStoredAsync(static stored => stored.Head.IsEmpty);

        var fromFirst = await stream.ListenAsync("us", first);
        var fromSecond = await stream.ListenAsync("us", second);
        var fromBeginning = await stream.ListenAsync("us", MultiDcStreams.Beginning);
        await PublishAsync(stream, "third");

        await world.ExpectAtLeastOnceAsync(fromFirst, nameof(DataNotAvailableException), "third");
        await world.ExpectAsync(fromSecond, "third");
        await world.ExpectAsync(fromBeginning, "third");
    }

    /// <summary>Returns the token of the last item.</summary>
    private static async Task<StreamSequenceToken> PublishAsync(TestStream stream, params string[] items)
    {
        await stream.In("eu").OnNextBatchAsync(items);
        var last = (await stream.LoadAsync()).Head.Last;
        return new EventSequenceTokenV2(last.Number, last.Index);
    }
}
