using MultiDc.Trials.Drills.Checks;
using MultiDc.Trials.Drills.Journey;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What the journey makes of what watchers were told, and of who had a lock.</summary>
public sealed class JourneyDrillTests
{
    private static readonly ToldWrite[] Writes =
    [
        new(0, "a =1", 3), new(0, "a =2", 5), new(0, "b =3", null), new(0, "b =4", null), new(0, "a =5", 9),
    ];

    [Theory]
    [InlineData("5 a =2", "9 a =5")]
    [InlineData("5 a =2", "7 b =3", "9 a =5")]
    [InlineData("4 b =4", "5 a =2", "7 b =3", "9 a =5", "12 w/end-0 =end")]
    public void Each_acknowledged_write_is_told_once_and_others_perhaps(params string[] told) => Assert.Empty(Compare(told).Differences);

    [Theory]
    [InlineData("is missing, and 0 after it", "5 a =2")]
    [InlineData("'5 a =2' was next", "9 a =5")]
    [InlineData("came after revision 5", "5 a =2", "5 a =2", "9 a =5")]
    [InlineData("'5 a =2' was next", "9 a =5", "5 a =2")]
    [InlineData("'9 a =5' was next", "5 a =2", "7 b =3", "8 b =3", "9 a =5")]
    [InlineData("'9 a =5' was next", "5 a =2", "6 a =2", "9 a =5")]
    [InlineData("'5 a =2' was next", "3 a =1", "5 a =2", "9 a =5")]
    [InlineData("'9 a =5' was next", "5 a =2", "7 c =3", "9 a =5")]
    public void What_is_missing_twice_out_of_order_or_other_is_a_difference(string difference, params string[] told) =>
        Assert.Contains(difference, string.Join('\n', Compare(told).Differences));

    [Fact]
    public void A_watch_that_ended_is_a_difference() =>
        Assert.Contains("ended: gone", StreamComparison.WithWrites([new("w", [9], [[]], 0, "gone")], Writes).Differences[0]);

    [Fact]
    public void A_lock_has_one_holder_at_a_time()
    {
        Holding[] holdings = [new("a", 9, 30, 40), new("b", 4, 10, 20), new("c", 7, 20, 30)];
        Assert.Empty(LockCheck.FindOverlaps(holdings));
        Assert.Single(LockCheck.FindOverlaps(holdings.Append(new("d", 5, 19, 20))));
        Assert.Single(LockCheck.FindOverlaps(holdings.Append(new("d", 9, 50, 60))));
    }

    [Theory]
    [InlineData(true, "east=3", """{"datacenters":["east"],"replicas":[3]}""")]
    [InlineData(false, "east=3", """{"datacenters":["east"]}""")]
    [InlineData(true, "west=1,south=0", """{"datacenters":["east","west"]}""")]
    [InlineData(false, "west=1,south=0", """{"datacenters":["east","south","west"]}""")]
    [InlineData(false, "east=1", """{"datacenters":["east"]}""", "{}")]
    public void A_stage_ends_when_the_replicas_are_as_ordered_and_change_no_more(bool hasEnded, string replicas, params string[] lines) =>
        Assert.Equal(hasEnded, JourneyRun.HasReplicas(string.Join('\n', lines), replicas));

    // The watcher begins after revision 3.
    private static StreamComparison Compare(string[] told) => StreamComparison.WithWrites([new("w", [3], [told], 0, null)], Writes);
}
