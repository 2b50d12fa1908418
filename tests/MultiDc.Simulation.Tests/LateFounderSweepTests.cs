using MultiDc.Seeding;

namespace MultiDc.Simulation.Tests;

/// <summary>Groups that begin while a datacenter is down.</summary>
public sealed class LateFounderSweepTests
{
    private const ulong First = RunPlan.LastSeedWithoutLateFounders + 1;

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public void Founders_return_after_compactions_and_moves_with_empty_disks_and_with_rivals()
    {
        var results = Run(First, seeds: 24);

        RareEvent[] wanted =
        [
            RareEvent.FoundedLate, RareEvent.FoundedAfterCompaction, RareEvent.FoundedAfterPeerMoved, RareEvent.FounderReturnedWiped,
            RareEvent.FoundersCompeted,
        ];
        Assert.All(wanted, rare => Assert.Contains(results, result => result.RareEventCounts[(int)rare] > 0));
        Assert.Contains(results, static result => result.Plan.Shape.Witnesses.Count > 0);
    }

    [Fact]
    [Trait("Tier", "long")]
    public void Two_thousand_fresh_seeds_find_no_violation() => Run(First + (TestSeed.First % 99_000_000_000), seeds: 2_000);

    private static RunResult[] Run(ulong first, int seeds)
    {
        var results = Enumerable.Range(0, seeds).AsParallel().WithDegreeOfParallelism(2)
            .Select(offset => new SimulationRun(first + (ulong)offset).Go()).ToArray();
        Assert.All(results, static result => Assert.True(result.Violation is null, $"seed {result.Seed}: {result.Violation?.Message}"));
        return results;
    }
}
