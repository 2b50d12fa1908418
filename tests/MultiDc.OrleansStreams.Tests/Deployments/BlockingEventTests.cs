using MultiDc.OrleansStreams.Operations;
using MultiDc.OrleansStreams.Tests.Clusters;

namespace MultiDc.OrleansStreams.Tests.Deployments;

/// <summary>Events whose outcome is late, or is decided outside the handler. The consumer is in another cluster than its stream.</summary>
[Collection(nameof(DeploymentWorld)), Trait("Tier", "cluster")]
public sealed class BlockingEventTests(DeploymentWorld world)
{
    private const string Parked = nameof(StreamEventDeliveryFailureException);

    [Theory]
    [InlineData("eu")]
    [InlineData("us")]
    public async Task A_handler_that_succeeds_after_the_timeout_and_deactivates_its_grain_is_done(string cluster)
    {
        var stream = NewStream(cluster);

        await PublishAsync(stream, "ada", "outlast the timeout");
        await PublishAsync(stream, "ada", "next");

        await world.ExpectAtLeastOnceAsync(stream.Key, "outlast the timeout", "next");
        var published = (await stream.LoadAsync()).Head.Events - 1;
        Assert.InRange(world.Journal[stream.Key].Count(static line => line != "next"), 1, published);
    }

    [Fact]
    public async Task The_event_of_a_slow_stateless_worker_is_not_given_to_a_second_activation()
    {
        var stream = new TestStream(world, "patient") { Space = SlowWorker.Space };

        await PublishAsync(stream, "ada", "item");

        await stream.UntilStoredAsync(static stored => stored.Head.IsEmpty);
        Assert.Single(world.Journal[stream.Key], world.Journal[stream.Key][0]);
    }

    [Fact]
    public async Task An_event_whose_handler_calls_a_grain_that_times_out_is_parked()
    {
        var stream = NewStream("us");

        await PublishAsync(stream, "ada", "call a sleeper");
        await PublishAsync(stream, "ada", "next");

        await world.ExpectAtLeastOnceAsync(stream.Key, "call a sleeper", Parked, "next");
    }

    [Theory]
    [InlineData("us")]
    [InlineData("us/guarded")]
    public async Task Events_whose_user_a_call_filter_rejects_are_parked_and_each_is_reported(string key)
    {
        var stream = NewStream(key);

        await PublishAsync(stream, "mallory", "first", "second");
        await PublishAsync(stream, "ada", "next");

        await world.ExpectAtLeastOnceAsync(stream.Key, Parked, "next");
        var parked = await world.Inspector.ListParkedAsync(stream.Name, null).ToArrayAsync();
        Assert.Equal(["\"first\"", "\"second\""], parked.Select(static one => one.Content).Distinct());
        Assert.All(parked, static one => Assert.Contains("'mallory' is not welcome", one.Header.Error));
        Assert.InRange(world.Journal[stream.Key].Count(static line => line == Parked), parked.Length, int.MaxValue);
    }

    [Fact]
    public async Task An_event_does_not_pass_a_call_filter_behind_that_of_another_user()
    {
        var stream = NewStream("us");
        await PublishAsync(stream, "ada", "hang");
        await world.UntilAsync(() => world.Journal[stream.Key].Contains("hang"));

        // These events gather while the handler hangs, so they are sent together.
        await PublishAsync(stream, "ada", "allowed");
        await PublishAsync(stream, "mallory", "forbidden");
        await PublishAsync(stream, "ada", "next");
        await Obedient.ReleaseAsync(world.Journal, stream.Key);

        await world.ExpectAtLeastOnceAsync(stream.Key, "hang", "allowed", Parked, "next");
    }

    [Theory]
    [InlineData("us")]
    [InlineData("us/guarded")]
    public async Task A_call_filter_sees_a_user_that_the_silo_of_the_stream_cannot_read(string key)
    {
        var stream = NewStream(key);

        await PublishAsync(stream, new ForeignUser("mallory"), "forbidden");
        await PublishAsync(stream, new ForeignUser("ada"), "next");

        Assert.Equal("eu", await stream.FindClusterAsync());
        await world.ExpectAtLeastOnceAsync(stream.Key, Parked, "next");
    }

    [Theory]
    [InlineData("client")]
    [InlineData("us")]
    public async Task The_call_filter_of_a_subscriber_outside_grains_sees_the_user_of_each_event(string host)
    {
        var stream = new TestStream(world, "patient");
        var inbox = World.NewKey();
        var published = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await world.RetryAsync(
            () => stream.In(host).SubscribeAsync(HandleAsync, error => world.Journal.AddAsync(inbox, error.GetType().Name)));
        await PublishAsync(stream, "ada", "first");

        // These events gather while the handler waits, so they are sent together.
        await PublishAsync(stream, "ada", "allowed");
        await PublishAsync(stream, "mallory", "forbidden");
        await PublishAsync(stream, "ada", "next");
        published.SetResult();

        await world.ExpectAtLeastOnceAsync(inbox, "first", "allowed", Parked, "next");

        async Task HandleAsync(string item, StreamSequenceToken? token)
        {
            await published.Task;
            await world.Journal.AddAsync(inbox, item);
        }
    }

    [Fact]
    public async Task An_operator_parks_the_event_in_which_a_handler_hangs()
    {
        var stream = NewStream("us");
        await PublishAsync(stream, "ada", "before", "hang", "after");
        await stream.UntilStoredAsync(static stored => stored.Subscriptions is [{ Events: 1 }]);
        await world.UntilAsync(() => world.Log.Of(6713).Any(line => line.Contains(stream.Key, StringComparison.Ordinal)));
        var id = (await stream.LoadAsync()).Subscriptions[0].Subscriber.Id;

        var parked = await new StuckEvents(world.Keyspace, TestStream.Keys, TimeProvider.System).ParkAsync(stream.Name, id, false, default);

        Assert.EndsWith("hang", ParkedSummary.Of(parked!).Content, StringComparison.Ordinal);
        await Obedient.ReleaseAsync(world.Journal, stream.Key);
        await world.UntilAsync(() => world.Journal[stream.Key].Contains(Parked) && world.Journal[stream.Key].Contains("after"));
    }

    private TestStream NewStream(string home) => new(world, "patient") { Space = Obedient.Space, Key = World.NewKey(home) };

    private async Task PublishAsync(TestStream stream, object user, params string[] items)
    {
        RequestContext.Set("user", user);
        await world.RetryAsync(() => stream.In("eu").OnNextBatchAsync(items));
    }
}
