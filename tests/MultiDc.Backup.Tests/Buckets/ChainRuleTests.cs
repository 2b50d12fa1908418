using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The pure rules that choose systems and points, and that delete chains. Times are in minutes.</summary>
public sealed class ChainRuleTests
{
    [Theory]
    [InlineData("prod", 15, "prod")]
    [InlineData("prod", 60, "prod")]
    [InlineData("prod", 2, null)]
    [InlineData("prod", 7, null)]
    [InlineData("new", 15, null)]
    [InlineData(null, 15, null)]
    [InlineData(null, 60, null)]
    public void A_system_that_ran_alongside_is_never_chosen_by_time(string? target, int at, string? expected)
    {
        var query = new PointQuery(Time(at)) { Target = new(target, "", true) };
        CatalogEntry[] entries =
        [
            CatalogEntry.Of([Chain("prod", 5, 10), Chain("prod", 20, 25)], query, Time(99)),
            CatalogEntry.Of([Chain("staging", 0, 15, 30, 45, 60)], query, Time(99)),
        ];
        Assert.Equal(expected, SystemChoice.Choose(entries, query));
    }

    [Theory]
    [InlineData("prod", true, null, false)]
    [InlineData("staging", true, null, true)]
    [InlineData("staging", false, null, false)]
    [InlineData("staging", true, "id", false)]
    public void Overwriting_with_another_cluster_id_needs_the_system(string clusterId, bool overwrites, string? system, bool expected) =>
        Assert.Equal(expected, SystemChoice.MustBeNamed(clusterId, [], new(System: system) { Target = new(null, "prod", overwrites) }));

    [Theory]
    [InlineData(new[] { 0, 1, 62, 63, 4, 5 }, 70, 5)]
    [InlineData(new[] { 0, 1, 62, 63, 4, 5 }, 4, 4)]
    [InlineData(new[] { 0, 10, 20, 30, 11, 32 }, 12, 1)]
    [InlineData(new[] { 0, 10, 20, 30, 11 }, null, 4)]
    public void Points_with_wrong_times_are_selected_only_by_sequence(int[] times, int? at, int expected) => Assert.Equal(
        expected, CatalogEntry.Of([Chain("prod", times)], new(at is null ? null : Time(at.Value)), Time(999)).Chosen!.Segment.Number);

    [Fact]
    public void An_unfinished_chain_that_is_dated_in_the_future_is_no_gap() =>
        Assert.Null(new Timeline([Chain("prod", 0, 1), new(Chain("prod", 60).Name, [])], Time(2)).DescribeGap(Time(2)));

    [Fact]
    public void A_point_from_the_future_does_not_let_an_older_chain_replace_a_newer_one()
    {
        ListedChain[] chains = [Chain("prod", 0, 900, 2), Chain("prod", 10, 20)];
        Assert.Empty(RetentionRule.FindReplacements(chains[1], chains, Time(999)));
        Assert.Single(RetentionRule.FindReplacements(chains[0], chains, Time(999)));
    }

    [Theory]
    [InlineData('c', 5, null, 0)]
    [InlineData('c', 60, null, 1)]
    [InlineData('c', 60, "shop", 0)]
    [InlineData('c', 5, "other", 1)]
    [InlineData('s', 60, null, 0)]
    public void A_keyspace_is_forgotten_only_with_evidence_of_its_drop(char kind, int otherWrittenAt, string? existing, int deleted)
    {
        var name = Chain("prod", 0).Name;
        ChainActivity[] chains =
            [new(name with { Kind = (ChainKind)kind }, Time(0)), new(name with { Keyspace = "other" }, Time(otherWrittenAt))];
        var plans = new Forgetting(chains, existing is null ? null : [existing], Time(60)).Plan(["shop"], isForced: false);
        Assert.Equal(deleted, Assert.Single(plans).Deleted.Count);
    }

    [Theory]
    [InlineData("prod", 60, 0)]
    [InlineData("other", 5, 0)]
    [InlineData("other", 60, 1)]
    public void A_claim_outweighs_the_silence_of_a_keyspace(string liveOrigin, int claimedAt, int deleted)
    {
        var name = Chain("prod", 0).Name;
        ChainActivity[] chains = [new(name, Time(0)), new(name with { Keyspace = "other" }, Time(60))];
        var forgetting = new Forgetting(chains, null, Time(60)) { Roster = new([liveOrigin], Time(claimedAt)) };
        Assert.Equal(deleted, Assert.Single(forgetting.Plan(["shop"], isForced: false)).Deleted.Count);
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(-10, 1)]
    public void Forgetting_a_clone_keeps_chains_from_before_the_other_system_had_its_id(int otherBegunAt, int deleted)
    {
        var name = Chain("prod", 0).Name;
        var other = name with { System = "other", BegunAt = Time(otherBegunAt) };
        var forgetting = new Forgetting([new(name, Time(20))], null, Time(99)) { OtherSystems = [other] };
        Assert.Equal(deleted, Assert.Single(forgetting.Plan(null, isForced: false)).Deleted.Count);
        Assert.Single(Assert.Single(forgetting.Plan(null, isForced: true)).Deleted);
    }

    private static DateTimeOffset Time(int minutes) => DateTimeOffset.UnixEpoch.AddMinutes(minutes);

    // As in a copied bucket, the service's times say nothing about the order.
    private static ListedChain Chain(string system, params int[] points) => new(
        new("shop", Time(points[0]), system, system, ChainKind.Continuous, ""),
        [.. points.Select(static (at, number) => new SegmentName(number, Time(at), "", true) { StoredAt = Time(999) })]);
}
