using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Tests.Operations;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class ParkedEventsTests(World world)
{
    private static readonly StreamKeys Keys = new(new("app"));

    private readonly string key = World.NewKey();
    private readonly StreamInspector inspector = new(new KeyScanner(world.Keyspace, default), Keys, TimeProvider.System);
    private readonly ParkedEvents parked = new(world.Keyspace, Keys);

    private IAsyncStream<string> Stream => world.Stream<string>("eu", "repairs", key, "quick");

    private StreamName Name => StreamName.Of("quick", Stream.StreamId);

    [Fact]
    public async Task Retried_events_arrive_in_order_and_only_where_they_have_failed()
    {
        var other = await Stream.SubscribeAsync((item, _) => world.Journal.AddAsync($"{key}/other", item));
        var events = await ParkAsync("a", "b", "c", "d", "e");
        var first = await inspector.ListParkedAsync(Name, null).FirstAsync();
        Assert.Contains("FormatException: a is not understood", first.Header.Error);
        Assert.Equal("System.String \"a\"", $"{first.Type} {first.Content}");

        Assert.Equal(new(1, 0), await parked.DiscardAsync([events[1]], default));
        Assert.Equal(new(4, 0), await parked.RetryAsync(Enumerable.Reverse(events), default));

        await world.ExpectAsync(key, "a", "c", "d", "e");
        await Stream.OnNextAsync("end");
        await world.ExpectAsync($"{key}/other", "a", "b", "c", "d", "e", "end");
        await other.UnsubscribeAsync();
    }

    [Fact]
    public async Task An_event_can_be_retried_after_the_idle_stream_has_removed_its_implicit_subscription()
    {
        var events = await ParkAsync("a");
        await world.UntilAsync(async () => await inspector.FindAsync(Name) is { Subscriptions: [] });

        Assert.Equal(new(1, 0), await parked.RetryAsync(events, default));

        await world.ExpectAsync(key, "a");
    }

    private async Task<List<ParkedKey>> ParkAsync(params string[] items)
    {
        await Stream.OnNextBatchAsync(items);
        await world.UntilAsync(async () => (await inspector.FindAsync(Name))?.Parked == items.Length);
        await world.Journal.AddAsync($"{key}/fixed", true);
        return await inspector.ListParkedKeysAsync(Name, null).ToListAsync();
    }
}
