using System.Globalization;
using MultiDc.Seeding;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The seeds of this run, and every seed that ever failed.</summary>
public sealed class SweepTests(ITestOutputHelper output)
{
    private const int QuickSeeds = 20;
    private const int FreshSeeds = 200;

    [Fact]
    public void Fresh_seeds_find_no_violation() => Sweep(new() { First = TestSeed.First, Seeds = QuickSeeds, Jobs = 2, AgainOneIn = 50 });

    [Fact]
    [Trait("Tier", "cluster")]
    public void Many_more_fresh_seeds_find_no_violation() =>
        Sweep(new() { First = TestSeed.First + QuickSeeds, Seeds = FreshSeeds - QuickSeeds, Jobs = 2, AgainOneIn = 50 });

    [Fact]
    [Trait("Tier", "long")]
    public void Five_thousand_fresh_seeds_find_no_violation() =>
        Sweep(new() { First = TestSeed.First + FreshSeeds, Seeds = 5_000, Jobs = Environment.ProcessorCount, AgainOneIn = 100 });

    [Fact]
    public void Seeds_that_ever_failed_find_no_violation() => Parallel.ForEach(
        FailingSeeds.Read(), new() { MaxDegreeOfParallelism = 2 }, seed => Sweep(new() { First = seed, Seeds = 1 }));

    [Fact]
    public void Seeds_from_a_commit_hash_combine_followers_with_cold_disks_and_the_options_of_silos()
    {
        const ulong First = 0x2a0c2f6600UL * 10_000;
        var plans = Enumerable.Range(0, FreshSeeds).Select(static offset => RunPlan.Draw(First + (ulong)offset));

        Assert.Contains(plans, static plan => plan is { UsesFollowers: true, Disk.IsCold: true, HasSiloOptions: true });
    }

    private void Sweep(SweepOptions options)
    {
        output.WriteLine($"seeds from {options.First}");
        var text = new StringWriter(CultureInfo.InvariantCulture);
        var report = new Sweep(options).Go(text);
        report.Print(text);
        output.WriteLine(text.ToString());
        Assert.True(report.IsClean, text.ToString());
        Assert.Equal(options.Seeds, report.Seeds);
        Assert.True(report.LeastOperations >= WorkloadPlan.LeastOperations && report.LeastFaults >= FaultPlan.LeastFaults, "a run that was asked too little proves nothing");
        Assert.True(report.LeastSimulated >= TimeSpan.FromMinutes(10), "a run that was too short proves nothing");
    }
}
