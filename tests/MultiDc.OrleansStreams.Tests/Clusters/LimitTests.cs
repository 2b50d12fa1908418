using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Whatever streams accept must fit into the store's keys, values and batches.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class LimitTests(World world)
{
    // JSON needs six bytes for this character.
    private const char Costly = '<';
    private const int LongestKey = StreamLimits.StreamIdBytes - 5;

    // Longer ids are hashed, so this length gives the longest keys in the store.
    private const int LongestUnhashedKey = 573;

    [Fact]
    public async Task An_oversized_event_is_refused_with_its_size_and_the_limit()
    {
        var stream = new TestStream(world);
        var item = LargestItem(stream) + "x";

        var direct = await Assert.ThrowsAsync<StreamRejectedException>(() => stream.In("client").OnNextAsync(item));
        var inOutbox = await Assert.ThrowsAsync<StreamRejectedException>(() => NewWriter().AddAsync(stream.In("eu"), item));

        Assert.All([direct, inOutbox], static refusal =>
        {
            Assert.Equal(StreamRejectionReason.LimitExceeded, refusal.Reason);
            Assert.Matches("has 1000001 bytes.*at most 1000000", refusal.Message);
        });
    }

    [Theory]
    [InlineData(LongestKey)]
    [InlineData(LongestUnhashedKey)]
    public async Task The_largest_event_is_delivered_parked_and_deleted_with_the_longest_id_and_filter_data(int keyLength)
    {
        var stream = NewStream(keyLength);
        var item = LargestItem(stream);
        var room = StreamLimits.SubscriptionLength - stream.ProviderIn("us").CurrentConsumer.Name.Length - "us".Length;
        var inbox = await stream.ListenAsync("client");
        await Assert.ThrowsAsync<StreamRejectedException>(() => stream.In("us").SubscribeAsync(new Failing(), null, new(Costly, room + 1)));
        await stream.In("us").SubscribeAsync(new Failing(), null, new(Costly, room));

        await stream.In("us").OnNextAsync(item);

        await world.ExpectAsync(inbox, item);
        await stream.UntilStoredAsync(static stored => stored.Head.DeletedEvents == 1);
        var parked = await world.Keyspace.ScanAsync(TestStream.Keys.ParkedOf(stream.Tag)).SingleAsync();
        Assert.Equal(item, stream.ProviderIn("eu").Codec.ItemOf<string>(EventValue.EventsOf(parked).Single()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task The_largest_event_fits_beside_a_state_that_fills_a_value_or_needs_parts(int bytesBeyondValue)
    {
        var stream = NewStream(LongestKey);
        var inbox = await stream.ListenAsync("eu");
        var writer = NewWriter();
        await writer.AddAsync(stream.In("eu"), "small");
        await writer.WriteAsync();
        var room = KeyLimits.MaxValueBytes - (await world.Keyspace.ScanAsync(writer.StatePrefix()).SingleAsync()).Value.Length;
        await world.ExpectAsync(inbox, "small");

        // The last write must also delete the parts of this state.
        await writer.WriteAsync(room + 1);
        await writer.AddAsync(stream.In("eu"), LargestItem(stream));
        await writer.WriteAsync(room + bytesBeyondValue);

        await world.ExpectAsync(inbox, "small", LargestItem(stream));
    }

    [Fact]
    public async Task One_write_of_a_large_state_publishes_to_the_most_streams()
    {
        var writer = NewWriter();
        await writer.WriteAsync(KeyLimits.MaxValueBytes);
        TestStream[] streams = [.. Enumerable.Range(0, StreamLimits.StreamsPerWrite).Select(_ => new TestStream(world))];
        await Task.WhenAll(streams.Select(stream => writer.AddAsync(stream.In("eu"), "item")));

        await Assert.ThrowsAsync<StreamRejectedException>(() => writer.AddAsync(new TestStream(world).In("eu"), "one too many"));
        await writer.WriteAsync(KeyLimits.MaxValueBytes);

        foreach (var stream in streams)
        {
            await stream.UntilStoredAsync(static stored => stored.Head.Events == 1);
        }
    }

    [Fact]
    public async Task More_subscriptions_than_fit_into_a_batch_get_an_event_and_save_their_cursors()
    {
        const int Count = 300;
        var stream = new TestStream(world);
        var handles = await Task.WhenAll(Enumerable.Range(0, Count)
            .Select(number => stream.In("eu").SubscribeAsync((_, _) => world.Journal.AddAsync(stream.Key, number))));

        await stream.In("us").OnNextAsync("item");

        await stream.UntilStoredAsync(static stored => stored.Subscriptions.Count(one => one.Cursor == stored.Head.Last) == Count);
        Assert.Equal(Enumerable.Range(0, Count), world.Journal[stream.Key].Select(int.Parse).Order());
        await Task.WhenAll(handles.Select(static handle => handle.UnsubscribeAsync()));
    }

    private static string LargestItem(TestStream stream)
    {
        const int Sample = 100_000;
        var overhead = stream.ProviderIn("eu").Codec.Encode([new string('x', Sample)])[0].Size - Sample;
        return new('x', StreamLimits.PublicationBytes - overhead);
    }

    private static string NewKey(int length) => $"{Guid.NewGuid():N}".PadRight(length, Costly);

    private TestStream NewStream(int keyLength) => new(world, "quick") { Key = NewKey(keyLength) };

    private IOutboxWriter NewWriter() => world.Grain<IGlobalOutboxWriter>("eu", NewKey(LongestUnhashedKey));

    private sealed class Failing : IAsyncObserver<string>
    {
        public Task OnNextAsync(string item, StreamSequenceToken? token = null) => throw new InvalidDataException(new(Costly, 10_000));

        public Task OnErrorAsync(Exception ex) => Task.CompletedTask;
    }
}
