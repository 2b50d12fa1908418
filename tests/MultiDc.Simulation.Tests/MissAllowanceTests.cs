using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Tests;

public sealed class MissAllowanceTests
{
    [Theory]
    [InlineData(49, 3)]
    [InlineData(2_000, 21)]
    [InlineData(200_000, 1_099)]
    public void The_allowance_is_a_quantile_of_the_binomial_distribution(int seeds, int allowed) =>
        Assert.Equal(allowed, MissAllowance.For(seeds));

    [Theory]
    [InlineData(21, true, true)]
    [InlineData(22, true, false)]
    [InlineData(1, false, false)]
    public void A_sweep_tolerates_a_few_missed_bounds_but_no_other_violation(ulong badSeeds, bool isMiss, bool passes)
    {
        var sweep = TransactionSweep.Go(Run, first: 1, seeds: 2_000, maxFailures: 1);

        Assert.Equal(passes, sweep.HasPassed);
        Assert.Contains($"in seed {badSeeds}", $"{sweep}", StringComparison.Ordinal);

        TransactionRunResult Run(ulong seed, TextWriter? log) => seed <= badSeeds
            ? new(seed, new("Check", "detail"), TimeSpan.Zero, 0, new()) { World = "test", IsMiss = isMiss }
            : new(seed, null, TimeSpan.Zero, 0, new()) { World = "test" };
    }
}
