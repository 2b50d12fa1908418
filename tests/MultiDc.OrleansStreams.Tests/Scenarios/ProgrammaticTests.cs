using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>The scenarios of Orleans' ProgrammaticSubscribeTestsRunner.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class ProgrammaticTests(ScenarioWorld world)
{
    [Theory, OnBoth]
    public async Task A_grain_gets_the_manager_from_its_provider(string provider) =>
        Assert.True(await world.NewGrain().HasManagerAsync(provider));

    [Theory, OnBoth(true), OnBoth(false)]
    public async Task The_manager_lists_what_was_added_and_not_removed(string provider, bool hasNamespace)
    {
        var stream = world.NewStream(provider, hasNamespace ? "scenario" : null);
        var added = await AddAsync(stream, NewSinks<IPassiveSink>(2));
        Assert.Equal(added.Select(Describe).Order(), (await ListAsync(stream)).Select(Describe).Order());

        await world.Manager.RemoveSubscription(provider, stream.StreamId, added[0].SubscriptionId);

        Assert.Equal(Describe(added[1]), Describe(Assert.Single(await ListAsync(stream))));
    }

    [Theory, OnBoth]
    public async Task Subscribed_grains_are_activated_and_get_all_events(string provider)
    {
        var stream = world.NewStream(provider);
        IGrain[] sinks = [.. NewSinks<IPassiveSink>(9), .. NewSinks<IGenericSink<List<int>>>(1)];
        await AddAsync(stream, sinks);

        await world.NewGrain().PublishAsync(stream, ["a", "b", "c"]);

        await ExpectAsync(sinks, "a", "b", "c");
    }

    [Theory, OnBoth]
    public async Task A_removed_subscription_gets_no_more_events(string provider)
    {
        var stream = world.NewStream(provider);
        var sinks = NewSinks<IPassiveSink>(2);
        var added = await AddAsync(stream, sinks);
        await stream.OnNextAsync("before");
        await ExpectAsync(sinks, "before");

        await world.Manager.RemoveSubscription(provider, stream.StreamId, added[0].SubscriptionId);
        await stream.OnNextAsync("after");

        await ExpectAsync([sinks[1]], "before", "after");
        await ExpectAsync([sinks[0]], "before");
    }

    [Theory, OnBoth]
    public async Task A_grain_can_unsubscribe_when_it_is_told_of_its_subscription(string provider)
    {
        var stream = world.NewStream(provider);
        await AddAsync(stream, NewSinks<IRefusingSink>(3));
        Assert.Equal(3, (await ListAsync(stream)).Count());

        await stream.OnNextAsync("unwanted");

        await world.UntilAsync(async () => !(await ListAsync(stream)).Any());
    }

    [Theory, OnBoth]
    public async Task A_grain_consumes_two_streams_through_a_base_type(string provider)
    {
        var circles = world.Stream<Circle>(provider, StreamId.Create("scenario", Guid.NewGuid()));
        var shapes = world.Stream<Shape>(provider, StreamId.Create("scenario", Guid.NewGuid()));
        var sinks = NewSinks<IPassiveSink>(2);
        await Task.WhenAll(AddAsync(circles, sinks), AddAsync(shapes, sinks));

        await circles.OnNextAsync(new(1));
        await ExpectAsync(sinks, $"{new Circle(1)}");
        await shapes.OnNextAsync(new Circle(2));

        await ExpectAsync(sinks, $"{new Circle(1)}", $"{new Circle(2)}");
    }

    [Theory, OnBoth]
    public async Task A_grain_consumes_the_same_stream_id_of_two_providers(string provider)
    {
        var first = world.NewStream(provider);
        var second = world.Stream<string>("quick", first.StreamId);
        var sinks = NewSinks<IPassiveSink>(2);
        await Task.WhenAll(AddAsync(first, sinks), AddAsync(second, sinks));

        await first.OnNextAsync("first");
        await ExpectAsync(sinks, "first");
        await second.OnNextAsync("second");

        await ExpectAsync(sinks, "first", "second");
    }

    private static string Describe(StreamSubscription one) => $"{one.SubscriptionId} {one.StreamProviderName} {one.StreamId} {one.GrainId}";

    private IGrain[] NewSinks<T>(int count)
        where T : IGrainWithGuidKey => [.. Enumerable.Range(0, count).Select(_ => world.Grains.GetGrain<T>(Guid.NewGuid()))];

    private Task<StreamSubscription[]> AddAsync(IAsyncStream stream, IGrain[] sinks) =>
        Task.WhenAll(sinks.Select(sink => world.Manager.AddSubscription(stream.ProviderName, stream.StreamId, (GrainReference)sink)));

    private Task<IEnumerable<StreamSubscription>> ListAsync(IAsyncStream stream) =>
        world.Manager.GetSubscriptions(stream.ProviderName, stream.StreamId);

    private Task ExpectAsync(IGrain[] sinks, params string[] lines) =>
        Task.WhenAll(sinks.Select(sink => world.ExpectAsync(Sink.KeyOf(sink), lines)));
}
