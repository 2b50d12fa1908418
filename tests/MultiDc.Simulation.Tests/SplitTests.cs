using MultiDc.Seeding;
using MultiDc.Simulation.Splits;
using MultiDc.Simulation.Transactions;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's split of two shards into four.</summary>
public sealed class SplitTests(ITestOutputHelper output)
{
    [Fact]
    public void Fresh_seeds_find_no_violation() => Sweep(20);

    [Fact]
    [Trait("Tier", "long")]
    public void Five_thousand_fresh_seeds_find_no_violation_with_kills_after_every_step()
    {
        string[] steps =
        [
            "Round", "Import", "Seal", "Unseal", "Open", "Retire", "Cancel", "Sweep",
            "RingCopying", "RingSwitched", "RingRetired", "RingCancelled",
        ];
        string[] faults = ["DriverKilled", "DriverPaused", "ReplicaKilled", "ShardKilled"];
        Assert.Empty(steps.SelectMany(step => faults.Select(fault => $"{fault}After{step}"))
            .Concat(["LeaseRenewedInChild", "LeaseLostInChild", "WriteFollowedToChild"])
            .Except(Sweep(5_000).Counts.All.Select(static one => one.Name)));
    }

    [Fact]
    public void A_seed_gives_the_same_run_twice() => Assert.All(
        [1UL, 2UL, 7UL], static seed => Assert.Equal(SplitRun.Go(seed).Digest, SplitRun.Go(seed, TextWriter.Null).Digest));

    private TransactionSweep Sweep(int seeds)
    {
        var sweep = TransactionSweep.Go(SplitRun.Go, TestSeed.First, seeds, maxFailures: 1);
        output.WriteLine($"seeds from {TestSeed.First}\n{sweep}");
        Assert.True(sweep.Failures.Count == 0, sweep.ToString());
        return sweep;
    }
}
