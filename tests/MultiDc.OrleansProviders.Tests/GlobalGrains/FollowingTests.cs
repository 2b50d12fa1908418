using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class FollowingTests(World world) : WorldTests(world)
{
    [Fact]
    public async Task Grains_follow_their_only_callers_without_a_failed_call_and_others_stay()
    {
        string[] following = [.. Enumerable.Range(0, 20).Select(number => $"free/{Key}-{number}")];
        string[] staying = [$"free/{Key}-shared", $"us/{Key}", $"free/{Key}-enumerated"];
        await Task.WhenAll(following.Concat(staying).Select(key => Tally("us", key).GetAsync()));
        await using var numbers = Tally("us", staying[2]).CountToAsync(100_000).GetAsyncEnumerator();
        Assert.True(await numbers.MoveNextAsync());
        var rounds = 0;

        await World.UntilAsync(async () =>
        {
            var sums = await Task.WhenAll(following.Concat(staying).Select(key => Tally("asia", key).AddAsync()));
            Assert.All(sums, sum => Assert.Equal(rounds + 1, sum));
            rounds++;
            await Tally("eu", staying[0]).GetAsync();
            return (await Task.WhenAll(following.Select(OwnerAsync))).All(static owner => owner == "asia");
        });

        Assert.All(await Task.WhenAll(staying.Select(OwnerAsync)), static owner => Assert.Equal("us", owner));
        Assert.DoesNotContain(World["us"].Log.Records, line => line.Level >= LogLevel.Error && line.Message.Contains(Key));
    }
}
