using MultiDc.Seeding;
using MultiDc.Simulation.Indexes;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's grain indexes, on its client and shards.</summary>
[Trait("Tier", "cluster")]
public sealed class IndexTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("indexes", output);

    [Fact]
    public Task Fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First, 36);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Two_thousand_fresh_seeds_find_no_violation_and_reach_every_kind_of_event()
    {
        string[] events =
        [
            .. Enum.GetNames<Upheaval>(),
            "ActivationMigrated", "ApplicationKilled", "ConfirmedByFollower", "ContinuedWithCursor", "DeletesUndone", "ExpiringEntryPut",
            "ExpiringStatePut", "IndexDropped", "LargeStatePut", "ObsoleteEntryDeleted", "PatchApplied", "QueryEnded", "ReadByFollower",
            "RestoreInPlace", "RewrittenGrainFound", "ScannedByFollower", "TrackerReset", "TrackerResetDuringBuild", "TransactionRefused",
            "UnreadableStateReported", "UpkeepUnknown", "WriteUnknown", "WrittenByFirst", "WrittenByOtherInitialValue",
            "WrittenByOtherSelector", "WrittenWithoutIndex",
        ];
        var counts = await world.SweepAsync(TestSeed.First, 2_000);
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
    }

    [Fact]
    [Trait("Group", "simulations")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "1", "--verbose"];
        Assert.Equal(await world.RunAsync(run), await world.RunAsync(run));
    }
}
