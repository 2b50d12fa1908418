using Xunit.Abstractions;

namespace MultiDc.KnownBugs.Tests;

/// <summary>The test build itself: with a bug awake a run fails, with none the same run is clean.</summary>
[Trait("Tier", "system")]
[Trait("Group", "load")]
public sealed class TestBuildTests(TestBuildTests.Planted planted, ITestOutputHelper output) : IClassFixture<TestBuildTests.Planted>
{
    // Nearly every seed finds these, so their recorded seeds outlive changes of the product.
    private static readonly string[] Awake = ["01a", "02", "21b", "22a", "20b"];

    [Fact]
    public async Task Bugs_that_are_awake_are_found_by_the_seeds_noted_and_nothing_is_found_while_they_sleep()
    {
        KnownBugFile[] awake = [.. Awake.Select(id => planted.Bugs.Single(bug => bug.Id == id))];
        Assert.All(awake, static bug => Assert.NotNull(bug.Seed));
        Assert.Empty(await new RecordCheck(planted.Hunter).FindProblemsAsync(awake, jobs: 1));
    }

    [Theory]
    [InlineData(null, 1_000)]
    [InlineData(KnownBugFile.Registers, 10_000)]
    [InlineData(KnownBugFile.Transactions, 10_000)]
    [InlineData(KnownBugFile.Splits, 5_000)]
    [InlineData(KnownBugFile.Snapshots, 1_000)]
    [InlineData(KnownBugFile.Backups, 1_000)]
    [InlineData(KnownBugFile.Grains, 5_000)]
    [InlineData(KnownBugFile.Streams, 5_000)]
    [InlineData(KnownBugFile.Availability, 500)]
    [InlineData(KnownBugFile.Indexes, 1_000)]
    public async Task Every_bug_that_has_a_seed_is_found_by_a_run_that_is_clean_without_it(string? world, int seeds)
    {
        var findings = new List<Finding>();
        foreach (var bug in planted.Bugs.Where(bug => bug.World == world && bug.Seed is not null))
        {
            var finding = await planted.Hunter.FindAgainAsync(bug, seeds);
            findings.Add(finding);
            output.WriteLine($"{bug.Id}: seed {finding.Seed}, {finding.Check}, {finding.Elapsed.TotalSeconds:0.0} s"
                + (finding.Seed == bug.Seed ? "" : $". It has moved: run 'sweep --bug {bug.Id} --record' and 'table --write'"));
        }

        Assert.NotEmpty(findings);
        Assert.All(findings, static finding => Assert.True(finding.IsFound, $"{finding.Bug.Name} is not found: {finding.Detail}"));
        foreach (var finding in findings.DistinctBy(static finding => finding.Seed))
        {
            var asleep = await planted.Hunter.RunAsync(finding.Bug, finding.Seed!.Value, isAwake: false);
            Assert.False(asleep.IsFound, $"seed {finding.Seed} fails although no bug is awake: {asleep.Check}: {asleep.Detail}");
        }
    }

    [Fact]
    public async Task A_seed_that_does_not_find_its_bug_any_more_is_told()
    {
        // Asleep is what a bug is whose name the product does not ask for.
        var bug = KnownBugFile.Parse("99-x.bug", "bug: 99\npitfall: p\nmistake: m\nshown by: simulation\nseed: 1\ncheck: FreshReads\n\nsrc/A.cs\n- x\n+ KnownBug.Is(\"99\")");
        Assert.Equal(
            ["99-x.bug: seed 1 does not find it any more"], await new RecordCheck(planted.Hunter).FindProblemsAsync([bug], jobs: 1));
        Assert.False((await planted.Hunter.FindAgainAsync(bug, seeds: 2)).IsFound);
    }

    /// <summary>The test build, and one process of its simulator for all tests.</summary>
    public sealed class Planted : IAsyncLifetime, IDisposable
    {
        private readonly TestBuild build;

        public Planted()
        {
            build = new(Repository.Find(), Bugs);
            Hunter = new(build);
        }

        internal IReadOnlyList<KnownBugFile> Bugs { get; } = KnownBugFile.ReadAll(Repository.Find());

        internal Hunter Hunter { get; }

        public Task InitializeAsync() => build.MakeAsync(TextWriter.Null, withTests: false);

        public Task DisposeAsync() => Task.CompletedTask;

        public void Dispose() => Hunter.Dispose();
    }
}
