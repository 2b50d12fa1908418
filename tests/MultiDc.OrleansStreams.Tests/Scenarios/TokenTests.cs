using System.Collections.Concurrent;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>Sequence tokens, and rewinding with them.</summary>
[Collection(nameof(ScenarioWorld)), Trait("Tier", "cluster")]
public sealed class TokenTests(ScenarioWorld world)
{
    [Theory, OnBoth]
    public async Task Tokens_increase_within_and_between_publications(string provider)
    {
        var tokens = await PublishAsync(world.NewStream(provider), ["a"], ["b", "c"], ["d"]);

        Assert.All(tokens.Zip(tokens[1..]), static pair => Assert.True(pair.Second.Newer(pair.First)));
    }

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task An_explicit_subscription_starts_with_the_event_of_its_token(string provider, string consumer)
    {
        var stream = world.NewStream(provider);
        var tokens = await PublishAsync(stream, ["a"], ["b"], ["c"]);

        var inbox = await Inbox.SubscribeAsync(world.NewParty(consumer), stream, tokens[1]);
        await stream.OnNextBatchAsync(["d", "e"]);

        await world.ExpectAsync(inbox.Key, "b", "c", "d", "e");
    }

    [Theory, OnBoth("grain"), OnBoth("client")]
    public async Task An_explicit_subscription_resumes_with_the_event_of_its_token(string provider, string kind)
    {
        var stream = world.NewStream(provider);
        var consumer = world.NewParty(kind);
        var inbox = await Inbox.SubscribeAsync(consumer, stream);
        var tokens = await PublishAsync(stream, ["a"], ["b"], ["c"]);
        await world.ExpectAsync(inbox.Key, "a", "b", "c");

        await consumer.ResumeAsync(inbox.Handle, inbox.Key, tokens[1]);
        await stream.OnNextAsync("d");

        await world.ExpectAsync(inbox.Key, "a", "b", "c", "b", "c", "d");
    }

    [Theory, OnBoth]
    public async Task An_implicit_subscription_resumes_after_the_event_of_its_token(string provider)
    {
        var stream = world.NewStream(provider, "scenario.checkpoint");
        var sink = world.Grains.GetGrain<ICheckpointSink>(stream.StreamId.GetKeyAsString());
        await world.NewGrain().PublishAsync(stream, ["saved", "unsaved"]);
        await world.ExpectAsync(Sink.KeyOf(sink), "saved", "unsaved");

        await world.DeactivateAsync(sink.GetGrainId());
        await stream.OnNextAsync("next");

        await world.ExpectAsync(Sink.KeyOf(sink), "saved", "unsaved", "unsaved", "next");
    }

    private async Task<StreamSequenceToken[]> PublishAsync(IAsyncStream<string> stream, params string[][] publications)
    {
        var tokens = new ConcurrentQueue<StreamSequenceToken>();
        await stream.SubscribeAsync((_, token) =>
        {
            tokens.Enqueue(token!);
            return Task.CompletedTask;
        });
        foreach (var items in publications)
        {
            await stream.OnNextBatchAsync(items);
        }

        await world.UntilAsync(() => tokens.Count >= publications.Sum(static items => items.Length));
        return [.. tokens];
    }
}
