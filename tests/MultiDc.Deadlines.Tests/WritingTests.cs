using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansStreams;
using Orleans.Storage;
using Orleans.Streams;

namespace MultiDc.Deadlines.Tests;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class WritingTests(World world)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TestGrain grain = new(world);

    [Fact]
    public async Task Setting_replacing_and_cancelling_are_one_write_each_and_read_nothing()
    {
        await grain.WriteAsync("first");
        world.Writes.Clear();
        world.Reads.Clear();

        await grain.WriteAsync("set", Deadline.After("expire", Hour));
        await grain.WriteAsync("replaced", Deadline.After("expire", 2 * Hour));
        Assert.Equal("deadlines due", await grain.ListKeysAsync());
        await grain.WriteAsync("cancelled", Deadline.Cancel("expire"));

        var writes = world.Writes.Where(keys => keys.Any(key => key.Contains(grain.Tag)))
            .Select(static keys => string.Join(' ', keys.Select(static key => key.Split('/')[1])));
        Assert.Equal(["state deadlines due", "state deadlines due due", "state deadlines due"], writes);
        Assert.DoesNotContain(world.Reads, key => key.Contains(grain.Tag) && !key.StartsWith("app/owners/", StringComparison.Ordinal));
        Assert.Equal("", await grain.ListKeysAsync());
    }

    [Fact]
    public async Task The_mark_that_another_activation_has_left_is_discarded_without_activating_the_grain()
    {
        await grain.WriteAsync("set", Deadline.After("expire", Hour));
        await grain.DeactivateAsync();
        await grain.WriteAsync("cancelled", Deadline.Cancel("expire"));
        await grain.DeactivateAsync();
        Assert.Equal("due", await grain.ListKeysAsync());

        await world.AdvanceAsync(Hour);

        Assert.Empty(grain.Script.Runs);
        Assert.Equal(2, grain.Script.Activations);
    }

    [Fact]
    public async Task After_a_rejected_write_the_change_is_never_stored_without_its_deadline()
    {
        world.OnNextWrite(grain.StatePrefix, WriteFault.Reject(RejectionReason.StoreFull));

        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.CallAsync(static async states =>
        {
            var write = states.Main.WriteStateAsync(() => states.Main.State.Add("set"), Deadline.After("expire", Hour));
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await states.Main.WriteStateAsync();
        }));

        Assert.Equal("", await grain.ReadAsync());
        Assert.Equal("", await grain.ListKeysAsync());
    }

    [Fact]
    public async Task A_change_that_throws_leaves_nothing_in_memory_or_in_the_store()
    {
        await Assert.ThrowsAsync<FormatException>(() => grain.CallAsync(static states => states.Main.WriteStateAsync(
            () =>
            {
                states.Main.State.Add("half");
                throw new FormatException();
            },
            Deadline.After("expire", Hour))));

        await grain.WriteAsync("next");
        Assert.Equal("next", await grain.ReadAsync());
        Assert.Equal("", await grain.ListKeysAsync());
    }

    [Fact]
    public async Task The_waiting_write_of_another_state_does_not_take_the_deadline()
    {
        world.OnNextWrite($"{grain.StatePrefix}main", WriteFault.Reject(RejectionReason.StoreFull));

        await Assert.ThrowsAnyAsync<OrleansException>(() => grain.CallAsync(static states => Task.WhenAll(
            states.Other.WriteStateAsync(() => states.Other.State.Add("other")),
            states.Main.WriteStateAsync(() => states.Main.State.Add("set"), Deadline.After("expire", Hour)))));

        Assert.Equal("", await grain.ListKeysAsync());
    }

    [Fact]
    public async Task Of_the_writes_that_Orleans_merges_the_last_change_of_each_name_counts()
    {
        await grain.CallAsync(static states => Task.WhenAll(
            states.Main.WriteStateAsync(static () => { }, Deadline.After("a", Hour), Deadline.Cancel("b")),
            states.Main.WriteStateAsync(static () => { }, Deadline.Cancel("a"), Deadline.After("b", Hour))));

        await world.AdvanceAsync(Hour);

        Assert.Equal("b", await grain.ReadAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clear_that_Orleans_skips_does_not_acknowledge_its_effects(bool isEvent)
    {
        var stream = world["us"].GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>(StreamId.Create("cleared", "1"));
        WriteEffect effect = isEvent ? stream.Event("cleared") : Deadline.After("expire", Hour);
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await grain.WriteAsync("first");
        world.OnNextWrite(grain.StatePrefix, WriteFault.Custom(async send =>
        {
            sent.SetResult();
            await release.Task;
            return await send();
        }));

        await RefusedAsync<InconsistentStateException>("at the same time", grain.CallAsync(async states =>
        {
            var first = states.Main.ClearStateAsync();
            await sent.Task;
            var second = states.Main.ClearStateAsync(effect);
            release.SetResult();
            await first;
            await second;
        }));
    }

    [Fact]
    public async Task A_write_whose_deadline_an_earlier_clear_has_removed_is_not_acknowledged()
    {
        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.CallAsync(static states => Task.WhenAll(
            states.Main.WriteStateAsync(),
            states.Main.ClearStateAsync(Deadline.Cancel("expire")),
            states.Main.WriteStateAsync(() => states.Main.State.Add("set"), Deadline.After("expire", Hour)))));
    }

    [Fact]
    public async Task A_handler_does_not_see_a_change_whose_write_failed_before_the_activation_used_a_deadline()
    {
        await grain.WriteAsync("held", Deadline.After("expire", Hour));
        await grain.DeactivateAsync();
        world.OnNextWrite(grain.StatePrefix, WriteFault.Reject(RejectionReason.StoreFull));
        await Assert.ThrowsAnyAsync<OrleansException>(() => grain.CallAsync(static states =>
        {
            states.Main.State.Add("paid");
            return states.Main.WriteStateAsync();
        }));

        await world.AdvanceAsync(Hour);

        Assert.Equal("held expire", await grain.ReadAsync());
    }

    [Fact]
    public async Task Clearing_a_large_state_changes_only_the_deadlines_that_it_names()
    {
        var names = Enumerable.Range(0, 32).Select(static number => $"{number}").ToArray();
        await grain.WriteAsync(new('x', 2_500_000), [.. names.Select(static name => Deadline.After(name, Hour))]);
        Assert.True(await world.Keyspace.ScanAsync(grain.StatePrefix).CountAsync() > 2);

        await grain.CallAsync(states => states.Main.ClearStateAsync(names.Skip(1).Select(Deadline.Cancel)));
        await grain.CallAsync(static states => states.Main.ClearStateAsync());
        await world.AdvanceAsync(Hour);

        Assert.Equal("0", await grain.ReadAsync());
    }

    [Fact]
    public async Task Bad_input_is_refused_before_anything_changes()
    {
        await grain.WriteAsync("first");
        var tooMany = Enumerable.Range(0, 33).Select(static number => Deadline.After($"{number}", Hour));
        var stream = world["us"].GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>(StreamId.Create("large", "1"));

        await RefusedAsync<ArgumentException>("at most 32", grain.WriteAsync("no", [.. tooMany]));
        await RefusedAsync<ArgumentException>("more than once", grain.WriteAsync("no", Deadline.After("a", Hour), Deadline.Cancel("a")));
        await RefusedAsync<ArgumentException>("is null", grain.WriteAsync("no", Deadline.After("a", Hour), null!));
        await RefusedAsync<StreamRejectedException>(
            "bytes", grain.WriteAsync("no", Deadline.After("a", Hour), stream.Event(new string('x', 2_000_000))));
        await RefusedAsync<InvalidOperationException>("scheduler", grain.CallAsync(static states =>
            Task.Run(() => states.Main.WriteStateAsync(() => states.Main.State.Add("no"), Deadline.After("a", Hour)))));

        await grain.WriteAsync("last");
        Assert.Equal("first last", await grain.ReadAsync());
        Assert.Equal("", await grain.ListKeysAsync());
        Assert.Equal(1, grain.Script.Activations);
    }

    [Fact]
    public async Task A_grain_without_a_handler_is_refused()
    {
        var deaf = new TestGrain(world, "deaf");

        await RefusedAsync<InvalidOperationException>("IDeadlineHandler", deaf.WriteAsync("no", Deadline.After("expire", Hour)));

        Assert.Equal("", await deaf.ReadAsync());
        Assert.Empty(await world.Keyspace.ScanAsync(deaf.StatePrefix).ToListAsync());
    }

    [Fact]
    public async Task Deadlines_do_not_keep_a_grain_from_following_its_callers()
    {
        var memory = world["us"].GetRequiredService<IGrainMemory>();
        Assert.Equal(FollowPolicy.IfNothingIsLost, memory.PolicyOf(typeof(OrderGrain)));
        await grain.WriteAsync("set", Deadline.After("expire", TimeSpan.Zero));
        await grain.UntilSettledAsync();

        // The scripted grain has fields, which are checked after its extensions.
        string? loss = null;
        await grain.CallAsync(states => Task.FromResult(loss = memory.FindLoss(states.Context)));
        Assert.StartsWith("its field", loss);
    }

    private static async Task RefusedAsync<TException>(string words, Task call)
        where TException : Exception => Assert.Contains(words, (await Assert.ThrowsAsync<TException>(() => call)).Message);
}
