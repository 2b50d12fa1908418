using MultiDc.Seeding;
using MultiDc.Simulation.Backups;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's backup writer. Its simulation limits the thread pool, so each test runs it in a process of its own.</summary>
[Trait("Tier", "quick")]
public sealed class BackupTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("backups", output);

    [Fact]
    public Task A_few_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First, 4);

    [Fact]
    [Trait("Tier", "cluster")]
    public Task More_fresh_seeds_find_no_violation() => world.SweepAsync(TestSeed.First + 4, 100);

    [Theory]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    [InlineData(10184452479241559)] // a damaged point from a clock that was behind lost to a former keyspace's point
    [InlineData(10184452479243955)] // after two chains had begun with the same time, no further chain began
    [InlineData(83311231000485)] // damage went unnoticed in the branch that an overlapping writer had left
    [InlineData(84311231000522)] // an old chain from a clock that was ahead needed a retired key, and hid all later chains
    [InlineData(84311231001587)] // a dropped keyspace's damaged point from the future blocked the restore of all others
    [InlineData(1000773)] // retention deleted the latest point, which was in the shorter branch of two overlapping writers
    [InlineData(81270100828)] // a damaged point with the second of the given keys was passed over, as if that key were retired
    public Task Seeds_that_have_failed_find_no_violation(ulong seed) => world.SweepAsync(seed, 1);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Five_thousand_fresh_seeds_find_no_violation_and_reach_every_kind_of_event()
    {
        string[] events =
        [
            .. Enum.GetNames<BackupFault>().Except([nameof(BackupFault.Damage), nameof(BackupFault.Forget)]),
            "ClockAhead", "ClockBehind", "ClonedWhileRunning", "ClonedWhileStopped", "DamageReported", "Forgotten", "ForgetRefused",
            "LargeValue", "ObjectChanged", "ObjectDeleted", "OversizedBatch", "PointDeleted", "RestoreChosen", "RestoreRefused",
            "Undropped", "WriterKilled", "WritersOverlap", "WriterStopped",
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
