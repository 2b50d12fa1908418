using MultiDc.Seeding;
using MultiDc.Simulation.Transactions;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's transactions over three shards.</summary>
public sealed class TransactionTests(ITestOutputHelper output)
{
    private const int QuickSeeds = 20;

    [Fact]
    public void Fresh_seeds_find_no_violation() => Sweep(TestSeed.First, QuickSeeds);

    [Fact]
    [Trait("Tier", "cluster")]
    public void Many_more_fresh_seeds_find_no_violation_reach_every_event_and_kill_a_leader_after_every_step() => Assert.All(
        Sweep(TestSeed.First + QuickSeeds, 300).Counts.All, static one => Assert.True(one.Count > 0, $"never reached: {one.Name}"));

    [Theory]
    [InlineData(340)] // A batch over several shards did not wake a silent group whose leader was lost.
    [InlineData(436)] // The same.
    [InlineData(8077)] // A fault of the check: it bound a session's read to a write that ended during the read.
    public void Seeds_that_ever_failed_find_no_violation(int seed) => Sweep((ulong)seed, 1);

    [Fact]
    public void A_seed_gives_the_same_run_twice()
    {
        for (var seed = 1UL; seed <= 10; seed++)
        {
            Assert.Equal(TransactionRun.Go(seed).Digest, TransactionRun.Go(seed, TextWriter.Null).Digest);
        }
    }

    private TransactionSweep Sweep(ulong first, int seeds)
    {
        var sweep = TransactionSweep.Go(TransactionRun.Go, first, seeds, maxFailures: 1);
        output.WriteLine($"seeds from {first}\n{sweep}");
        Assert.True(sweep.Failures.Count == 0, sweep.ToString());
        return sweep;
    }
}
