using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class OutboxTests(World world)
{
    private readonly TestStream stream = new(world);
    private IOutboxWriter writer = world.Grain<IGlobalOutboxWriter>("eu", World.NewKey("us"));

    private string OutboxPrefix => TestStream.Keys.Outbox(stream.Name, ApplicationKeys.TagOf(writer.GetGrainId()));

    [Fact]
    public async Task After_a_rejected_write_the_next_call_finds_neither_its_change_nor_its_event()
    {
        await FailToWriteAsync("rejected", WriteFault.Reject(RejectionReason.StoreFull));

        await ExpectCommittedAsync();
    }

    [Fact]
    public async Task A_write_whose_answer_is_lost_publishes_once_even_if_the_grain_retries()
    {
        await FailToWriteAsync("once", WriteFault.AnswerLost);

        Assert.Equal(1, await writer.ReadAsync());
        await ExpectCommittedAsync("once");
    }

    [Fact]
    public async Task A_write_that_is_lost_publishes_nothing()
    {
        await FailToWriteAsync("lost", WriteFault.RequestLost);

        Assert.Equal(0, await writer.ReadAsync());
        await ExpectCommittedAsync();
    }

    [Fact]
    public async Task Clearing_an_absent_state_publishes_once_even_if_the_grain_retries()
    {
        await writer.AddAsync(stream.In("eu"), "once");
        world.OnNextWrite(writer.StatePrefix(), WriteFault.AnswerLost);

        await writer.TryClearAsync();

        await ExpectPublishedAsync("once");
    }

    [Fact]
    public async Task The_scan_finds_the_events_of_a_write_that_commits_after_the_stream_has_looked()
    {
        // A global grain would give up its claim, so that the late write could not commit.
        writer = world.Grain<IClusterOutboxWriter>("us", stream.Key);
        var scanned = new TestStream(world, "quick");
        var inbox = await scanned.ListenAsync("eu");
        using var waiting = new MeterReadings(scanned.ProviderIn("us").Context.Metrics.OutboxBytes);
        Func<Task<WriteResult>>? commit = null;
        await writer.AddAsync(scanned.In("us"), "late");
        world.OnNextWrite(writer.StatePrefix(), WriteFault.Custom(send =>
        {
            commit = send;
            return Task.FromResult<WriteResult>(new Unknown("no answer"));
        }));
        Assert.False(await writer.TryWriteAsync());
        await world.UntilAsync(() => waiting.All.Any(static change => change.Value < 0));

        await commit!();

        await world.ExpectAsync(inbox, "late");
    }

    [Fact]
    public async Task Of_two_activations_of_a_cluster_grain_only_the_one_whose_write_commits_publishes()
    {
        writer = world.Grain<IClusterOutboxWriter>("eu", stream.Key);
        var rival = world.Grain<IClusterOutboxWriter>("us", stream.Key);
        await writer.AddAsync(stream.In("eu"), "loser");
        await rival.AddAsync(stream.In("us"), "winner");

        await rival.WriteAsync();
        Assert.False(await writer.TryWriteAsync());

        Assert.Equal(1, await writer.ReadAsync());
        await ExpectCommittedAsync("winner");
    }

    [Fact]
    public async Task An_entry_is_appended_once_although_its_append_is_unknown_and_its_deletion_fails()
    {
        stream.OnNextCommit(WriteFault.AnswerLost);
        world.OnNextWrite(OutboxPrefix, WriteFault.RequestLost);

        await writer.AddAsync(stream.In("eu"), "once");
        await writer.WriteAsync();

        await ExpectCommittedAsync("once");
    }

    [Fact]
    public async Task Reading_the_state_discards_unwritten_events_with_a_warning()
    {
        await writer.AddAsync(stream.In("eu"), "discarded");

        await writer.ReadAsync();

        await ExpectCommittedAsync();
        Assert.Contains(world.Log.Of(6709), line => line.Contains($"{writer.GetGrainId()} discards 1 events"));
    }

    [Fact]
    public async Task A_change_is_not_stored_without_the_events_that_reading_another_state_has_discarded()
    {
        var grain = world.Grain<IWriterWithTwoStates>("eu", World.NewKey());

        await grain.AddAsync(stream.In("eu"), "undone", readsOther: true, readsOwn: true);
        await Assert.ThrowsAsync<Orleans.Storage.InconsistentStateException>(
            () => grain.AddAsync(stream.In("eu"), "discarded", readsOther: true, readsOwn: false));

        Assert.Equal(0, await grain.CountAsync());
    }

    [Fact]
    public async Task A_caller_without_state_is_refused()
    {
        var grain = world.Grain<IWriterWithoutState>("eu", stream.Key);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => grain.AddAsync(stream.In("eu"), "item"));

        Assert.Contains("a grain that has persistent state", refusal.Message);
        Assert.Throws<InvalidOperationException>(() => stream.In("client").PublishWithNextWrite("item"));
    }

    private async Task FailToWriteAsync(string item, WriteFault fault)
    {
        await writer.AddAsync(stream.In("eu"), item);
        world.OnNextWrite(writer.StatePrefix(), fault);
        Assert.False(await writer.TryWriteAsync());
    }

    private async Task ExpectCommittedAsync(params string[] items)
    {
        await ExpectPublishedAsync(items);
        Assert.Equal(items.Length + 1, await writer.ReadAsync());
    }

    // Writes one more event, and waits for an empty outbox, so that no duplicate can follow.
    private async Task ExpectPublishedAsync(params string[] items)
    {
        await writer.AddAsync(stream.In("eu"), "end");
        await writer.WriteAsync();
        await world.UntilAsync(async () => !await world.Keyspace.ScanAsync(OutboxPrefix).AnyAsync());
        Assert.Equal(items.Length + 1, (await stream.LoadAsync()).Head.Events);
        await world.ExpectAsync(await stream.ListenAsync("eu", MultiDcStreams.Beginning), [.. items, "end"]);
    }
}
