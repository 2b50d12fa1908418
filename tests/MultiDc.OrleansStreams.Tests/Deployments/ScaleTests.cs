using System.Collections.Concurrent;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Tests.Clusters;
using Xunit.Abstractions;

namespace MultiDc.OrleansStreams.Tests.Deployments;

/// <summary>Many slow subscribers, and many short-lived streams.</summary>
[Trait("Tier", "cluster")]
public sealed class ScaleTests(DeploymentWorld world, ITestOutputHelper output) : IClassFixture<DeploymentWorld>
{
    [Fact]
    public async Task Beside_a_thousand_slow_subscribers_another_stream_delivers_and_every_subscriber_advances()
    {
        var busy = new TestStream(world, "patient");
        var counts = new ConcurrentDictionary<int, int>();
        var handles = new ConcurrentBag<StreamSubscriptionHandle<string>>();
        await Parallel.ForAsync(0, 1000, new ParallelOptions { MaxDegreeOfParallelism = 50 }, async (number, _) => await world.RetryAsync(
            async () => handles.Add(await busy.In("eu").SubscribeAsync(async (_, _) =>
            {
                await Task.Delay(500, CancellationToken.None);
                counts.AddOrUpdate(number, 1, static (_, count) => count + 1);
            }))));
        for (var batch = 0; batch < 10; batch++)
        {
            await world.RetryAsync(() => busy.In("eu").OnNextBatchAsync(Enumerable.Repeat(new string('x', 1000), 100)));
        }

        // Its second event must be read from the store too.
        var other = new TestStream(world, "patient");
        await world.RetryAsync(() => other.In("eu").SubscribeAsync(async (item, _) =>
        {
            await world.Journal.AddAsync(other.Key, item);
            await Task.Delay(item == "first" ? 4000 : 0);
        }));
        await world.UntilAsync(() => counts.Values.DefaultIfEmpty().Max() >= 8);
        await world.RetryAsync(() => other.In("eu").OnNextBatchAsync(["first", "second"]));

        await world.ExpectAtLeastOnceAsync(other.Key, "first", "second");
        await world.UntilAsync(() => counts.Count == 1000 && counts.Values.Min() >= 20);
        output.WriteLine($"events of each: {counts.Values.Min()} to {counts.Values.Max()}; heap: {GC.GetTotalMemory(true) >> 20} MiB");
        Assert.InRange(counts.Values.Max(), 20, 200);
        await Task.WhenAll(handles.Select(handle => world.RetryAsync(handle.UnsubscribeAsync)));
    }

    [Fact]
    public Task Nothing_remains_of_one_off_streams() => ExpireOneOffStreamsAsync(200);

    [Fact, Trait("Tier", "long")]
    public Task Nothing_remains_of_a_hundred_thousand_one_off_streams() => ExpireOneOffStreamsAsync(100_000);

    private async Task ExpireOneOffStreamsAsync(int count)
    {
        const string Heads = "app/streams/heads/{multidc.stream/hasty:";
        var run = $"{Guid.NewGuid():N}";
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (number, _) =>
            await world.RetryAsync(() => world.Stream<string>("eu", ImplicitWorker.Space, $"{run}{number}", "hasty").OnNextAsync("item")));
        await world.UntilAsync(async () => await world.ListWorkAsync("/hasty:") is []);
        Assert.All(Enumerable.Range(0, count), number => Assert.Contains("item in eu", world.Journal[$"{run}{number}"]));
        Assert.Equal(count, await world.Keyspace.CountAsync(Heads));

        world.StoreClock.Advance(TimeSpan.FromMinutes(15));

        await world.UntilAsync(async () => await world.Keyspace.CountAsync(Heads) == 0);
        Assert.Empty(await world.ListWorkAsync("/hasty:"));
        var management = world["eu"].GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        Assert.DoesNotContain(await management.GetActiveGrains(StreamGrains.Type), one => $"{one}".Contains(run, StringComparison.Ordinal));
    }
}
