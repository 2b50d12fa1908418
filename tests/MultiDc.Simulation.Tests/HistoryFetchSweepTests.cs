using MultiDc.Seeding;

namespace MultiDc.Simulation.Tests;

/// <summary>Replicas that fetch their watch history after restarts and snapshots.</summary>
public sealed class HistoryFetchSweepTests
{
    private const ulong First = RunPlan.LastSeedWithoutHistoryFetches + 1;

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public void Histories_are_fetched_amid_evictions_and_watchers_and_survive_a_rolling_restart()
    {
        var results = Run(First, seeds: 12);

        RareEvent[] wanted =
            [RareEvent.HistoryFetched, RareEvent.HistoryPageOutdated, RareEvent.WatchMetFetch, RareEvent.HistorySurvivedRollingRestart];
        Assert.All(wanted, rare => Assert.Contains(results, result => result.RareEventCounts[(int)rare] > 0));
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
