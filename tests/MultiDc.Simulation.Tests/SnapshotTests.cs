using MultiDc.Seeding;
using MultiDc.Simulation.Snapshots;
using MultiDc.Simulation.Transactions;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's snapshots of a prefix, under transactions, faults and a split.</summary>
public sealed class SnapshotTests(ITestOutputHelper output)
{
    [Fact]
    public void Fresh_seeds_find_no_violation() => Assert.Contains(Sweep(20).Counts.All, static one => one.Name == "SnapshotOfChildren");

    [Fact]
    [Trait("Tier", "long")]
    public void Two_thousand_fresh_seeds_find_no_violation_with_pauses_splits_and_lost_histories()
    {
        string[] events =
        [
            "SnapshotOfParents", "SnapshotOfChildren", "SnapshotOverloaded", "Paused", "MetRestingLeader", "StartedOverAfterSplit",
            "HistoryLost", "Scanned",
        ];
        Assert.Empty(events.Except(Sweep(2_000).Counts.All.Select(static one => one.Name)));
    }

    [Fact]
    public void A_state_that_a_follower_passes_within_one_batch_has_existed() => Assert.Null(SnapshotRun.Go(20270108001995).Violation);

    [Fact]
    public void A_seed_gives_the_same_run_twice() => Assert.All(
        [1UL, 2UL, 7UL], static seed => Assert.Equal(SnapshotRun.Go(seed).Digest, SnapshotRun.Go(seed, TextWriter.Null).Digest));

    private TransactionSweep Sweep(int seeds)
    {
        var sweep = TransactionSweep.Go(SnapshotRun.Go, TestSeed.First, seeds, maxFailures: 1);
        output.WriteLine($"seeds from {TestSeed.First}\n{sweep}");
        Assert.True(sweep.Failures.Count == 0, sweep.ToString());
        return sweep;
    }
}
