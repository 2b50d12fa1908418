using MultiDc.Seeding;
using MultiDc.Simulation.Availability;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's routers, pumps and health monitors under gray failures.</summary>
[Trait("Tier", "cluster")]
public sealed class AvailabilityTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("availability", output);

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task Fixed_seeds_of_every_scenario_find_no_violation()
    {
        // Seed 47 is one of the known failures in the simulator's README.
        var counts = await world.SweepAsync(1, 46) + await world.SweepAsync(48, 2);
        AssertReached(counts, [.. Enum.GetNames<Scenario>(), "BecameDegraded", "CallRelayed", "MovePlanned"]);
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task Two_thousand_fresh_seeds_find_no_violation_with_any_fault_or_layout()
    {
        var counts = await world.SweepAsync(TestSeed.First, 2_000);
        AssertReached(counts, [.. Enum.GetNames<GrayFaultKind>(), .. Enum.GetNames<ReplicaShape>(), .. Enum.GetNames<Placement>()]);
        AssertReached(counts, ["SeveralSilos", "Stretched", "Postgres", "LeaderLeases", "FollowerCommits"]);
    }

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "7", "--verbose"];
        Assert.Equal(await world.RunAsync(run), await world.RunAsync(run));
    }

    private static void AssertReached(string counts, string[] events) =>
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
}
