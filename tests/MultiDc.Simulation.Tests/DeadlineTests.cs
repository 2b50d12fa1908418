using MultiDc.Seeding;
using MultiDc.Simulation.Deadlines;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's deadlines, over models of Orleans and the store.</summary>
[Trait("Tier", "quick")]
public sealed class DeadlineTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("deadlines", output);

    [Fact]
    public Task A_few_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First, 4);

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public async Task More_fresh_seeds_set_ten_thousand_deadlines_and_reach_every_kind_of_event()
    {
        string[] events = [.. Enum.GetNames<DeadlineFault>(), "Cancelled", "LateWriteLanded", "PausedAtDeadline", "RanAgain", "Split"];
        var counts = await world.SweepAsync(TestSeed.First + 4, 80);
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
        Assert.Matches(@"(?m)^ +[1-9]\d{4} Set\r?$", counts);
    }

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "77", "--verbose"];
        Assert.Equal(await world.RunAsync(run), await world.RunAsync(run));
    }
}
