using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>One batch holds a grain's state, its index entries and its outbox entries.</summary>
[Collection(nameof(VariedWorld)), Trait("Tier", "cluster")]
public sealed class IndexTests(VariedWorld world)
{
    // Longer IDs are hashed, so this length gives the longest keys in the store.
    private const int LongestUnhashedKey = 586;

    private readonly TestStream stream = new(world);

    // Long enough for the longest form of an index entry.
    private readonly string ada = World.NewKey("ada").PadRight(200, 'a');
    private readonly string bob = World.NewKey("bob").PadRight(200, 'b');

    [Fact]
    public async Task A_write_whose_outcome_is_unknown_changes_the_index_exactly_if_it_publishes()
    {
        var inbox = await stream.ListenAsync("eu");
        var writer = world.Grain<IIndexedWriter>("eu", stream.Key);
        await writer.SetAsync(ada, [stream.In("eu")], "first");

        world.OnNextWrite(writer.StatePrefix(), WriteFault.RequestLost);
        await Assert.ThrowsAnyAsync<Exception>(() => writer.SetAsync(bob, [stream.In("eu")], "lost"));
        await ExpectOwnerAsync(writer, ada, former: bob);

        await writer.ReadAsync();
        world.OnNextWrite(writer.StatePrefix(), WriteFault.AnswerLost);
        await Assert.ThrowsAnyAsync<Exception>(() => writer.SetAsync(bob, [stream.In("eu")], "unanswered"));
        await ExpectOwnerAsync(writer, bob, former: ada);

        await world.ExpectAsync(inbox, "first", "unanswered");
    }

    [Fact]
    public async Task The_events_of_a_write_whose_selector_throws_are_not_published_by_a_later_write()
    {
        var inbox = await stream.ListenAsync("eu");
        var writer = world.Grain<IIndexedWriter>("eu", stream.Key);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => writer.SetAfterFailureAsync(bob, stream.In("eu"), "failed"));
        await writer.SetAsync(ada, [stream.In("eu")], "stored");

        Assert.Contains("an earlier write with stream events has failed", failure.ToString());
        await world.ExpectAsync(inbox, "stored");
        await ExpectOwnerAsync(writer, ada, former: bob);
    }

    [Fact]
    public async Task A_migrated_grain_is_found_only_by_its_new_value()
    {
        try
        {
            await world.StartSiloAsync("pluto");
            var writer = world.Grain<IIndexedWriter>("pluto", stream.Key);
            await writer.SetAsync(ada, [], "");
            await world.StartSiloAsync("pluto2");
            await world.SettleAsync();

            // The new activation gets the state from the old one, so it does not know which entry is stored.
            var target = world["pluto2"].GetRequiredService<ILocalSiloDetails>().SiloAddress;
            await world.UntilAsync(() => writer.MoveToAsync(target));
            await writer.SetAsync(bob, [], "");
            await ExpectOwnerAsync(writer, bob, former: ada);

            await writer.SetAsync(ada, [], "");
            await ExpectOwnerAsync(writer, ada, former: bob);
        }
        finally
        {
            await world.StopAsync("pluto2");
            await world.StopAsync("pluto");
        }
    }

    [Theory]
    [InlineData(StreamLimits.StreamsPerWrite, 10)]
    [InlineData(2, 503_000)]
    public async Task The_most_indexes_fit_beside_a_full_outbox_and_the_largest_state(int streamCount, int itemLength)
    {
        var writer = world.Grain<IIndexedWriter>("eu", stream.Key.PadRight(LongestUnhashedKey, 'k'));
        await writer.SetAsync(ada, [], "");
        var room = KeyLimits.MaxValueBytes - (await world.Keyspace.ScanAsync(writer.StatePrefix()).SingleAsync()).Value.Length;
        TestStream[] streams = [.. Enumerable.Range(0, streamCount).Select(_ => new TestStream(world))];

        // The last write must also delete the parts of this state and, because it follows a read, the marks.
        await writer.SetAsync(ada, [], "", room + 1);
        await writer.ReadAsync();
        await writer.SetAsync(bob, [.. streams.Select(static one => one.In("eu"))], new('x', itemLength), room);

        await ExpectOwnerAsync(writer, bob, former: ada);
        foreach (var one in streams)
        {
            await one.UntilStoredAsync(static stored => stored.Head.Events == 1);
        }
    }

    private async Task ExpectOwnerAsync(IIndexedWriter writer, string owner, string former)
    {
        var queries = world["us"].GetRequiredService<IGrainQueries>();
        foreach (var index in IndexedWriter.Indexes)
        {
            await queries.WaitForIndexAsync(index).WaitAsync(TimeSpan.FromMinutes(2));
            Assert.Equal(writer.GetGrainId(), Assert.Single(await queries.FindAsync(index, owner).ToListAsync()).Id);
            Assert.Empty(await queries.FindAsync(index, former).ToListAsync());
        }
    }
}
