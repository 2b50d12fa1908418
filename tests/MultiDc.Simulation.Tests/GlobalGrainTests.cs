using MultiDc.Seeding;
using MultiDc.Simulation.GlobalGrains;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's global grains, over models of Orleans, the links and the store.</summary>
[Trait("Tier", "quick")]
public sealed class GlobalGrainTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("grains", output);

    [Fact]
    public Task A_few_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First, 4);

    [Fact]
    [Trait("Tier", "cluster")]
    public Task More_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First + 4, 100);

    [Theory]
    [Trait("Tier", "cluster")]
    [InlineData(1412)] // the rounds of a switch ended while a call that it had let pass was on its way
    public Task Seeds_that_have_failed_find_no_violation(ulong seed) => world.SweepAsync(seed, 1);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Five_thousand_fresh_seeds_find_no_violation_and_reach_every_kind_of_event()
    {
        string[] events =
        [
            .. Enum.GetNames<GrainFault>(),
            .. Enum.GetNames<Partition>(),
            .. Enum.GetNames<Rollout>(),
            .. Enum.GetNames<Loss>(),
            "Detour", "GrainHangs", "Relapse", "RestartWhileUnreachable", "CacheHit", "Renew", "Revoke", "Followed",
            "ActivationFailed", "CallFromDeactivation", "Drained", "GlobalGrainOutcomeUnknownException", "GlobalGrainUnavailableException",
            "LastWrite", "LateWriteLanded", "LateWriteRefused", "LeaseExpired", "Migrated",
            "MigrationRefused", "MigrationStayed", "NestedCall", "NotOwnerException", "OffConflictException", "OneWaySent", "Opened",
            "OrderRefused", "Relayed", "RelayRefused", "Reserved", "Swept", "TimeoutException", "TurnedOff", "TurnedOn", "WrongTarget",
        ];
        var counts = await world.SweepAsync(TestSeed.First, 5_000);
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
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
