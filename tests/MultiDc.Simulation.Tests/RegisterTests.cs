using System.Globalization;
using MultiDc.Seeding;
using MultiDc.Simulation.Registers;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's proposers and acceptors: with fresh seeds, in all orders of messages, and against each other.</summary>
public sealed class RegisterTests(ITestOutputHelper output)
{
    private const int QuickSeeds = 200;

    public static TheoryData<string> Casts => [.. OrderSearch.Casts.Keys];

    [Fact]
    public void Fresh_seeds_find_no_violation() => Sweep(TestSeed.First, QuickSeeds);

    [Fact]
    [Trait("Tier", "cluster")]
    public void Many_more_fresh_seeds_find_no_violation_and_reach_every_event() => Assert.All(
        Sweep(TestSeed.First + QuickSeeds, 2000).Counts, static count => Assert.True(count.Value > 0, $"never reached: {count.Key}"));

    [Fact]
    public void A_seed_gives_the_same_run_twice()
    {
        for (var seed = 1UL; seed <= 10; seed++)
        {
            using StringWriter first = new(CultureInfo.InvariantCulture), second = new(CultureInfo.InvariantCulture);
            RegisterRun.Go(seed, first);
            RegisterRun.Go(seed, second);
            Assert.Equal(first.ToString(), second.ToString());
        }
    }

    [Theory]
    [MemberData(nameof(Casts))]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public void No_order_of_messages_breaks_a_rule(string cast)
    {
        var states = OrderSearch.Go(OrderSearch.Casts[cast]);
        output.WriteLine($"{states} states");
        Assert.True(states > 1000, "a search that ends at once proves nothing");
    }

    [Theory]
    [InlineData(10, 25, 40, 0)]
    [InlineData(10, 25, 40, 60_000)]
    [InlineData(2, 80, 80, 0)]
    [InlineData(2, 80, 80, 300)]
    [InlineData(2, 80, 80, 60_000)]
    [InlineData(2, 200, 200, 0)]
    public void No_datacenter_starves_while_all_raise_one_counter(int nearMs, int farMs, int farthestMs, int skewMs)
    {
        var shares = Contention.Go(1, [nearMs, farMs, farthestMs], TimeSpan.FromMilliseconds(skewMs), TimeSpan.FromSeconds(30));
        output.WriteLine(string.Join('\n', shares.AsEnumerable()));
        Assert.All(shares, share => Assert.True(
            share is { Applied: >= 20, Failed: 0 } && share.LongestWait.TotalMilliseconds < 20 * farthestMs, share.ToString()));
    }

    [Fact]
    public void Rivals_do_not_wait_for_a_datacenter_that_limps()
    {
        var shares = Contention.Go(1, [410, 425, 40], default, TimeSpan.FromMinutes(5), meanThinkTime: TimeSpan.FromSeconds(1));
        output.WriteLine(string.Join('\n', shares.AsEnumerable()));
        Assert.All(shares[1..], static share => Assert.True(share is { Failed: 0, LongestWait.TotalMilliseconds: < 400 }, $"{share}"));
    }

    [Fact]
    public void Datacenters_that_all_limp_do_not_block_each_other()
    {
        var shares = Contention.Go(1, [300, 300, 300], default, TimeSpan.FromMinutes(5));
        output.WriteLine(string.Join('\n', shares.AsEnumerable()));
        Assert.All(shares, static share => Assert.True(share.Applied >= 20, share.ToString()));
    }

    private RegisterSweep Sweep(ulong first, int seeds)
    {
        var sweep = RegisterSweep.Go(first, seeds, maxFailures: 1);
        output.WriteLine($"seeds from {first}\n{sweep}");
        Assert.True(sweep.Failures.Count == 0, sweep.ToString());
        return sweep;
    }
}
