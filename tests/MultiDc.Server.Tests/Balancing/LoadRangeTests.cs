using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

public sealed class LoadRangeTests
{
    [Theory]
    [InlineData(new[] { 1, 1, 2 }, 100, 1, new[] { 25.0, 25, 50 })]

    // A silo has one replica of a shard at most, so the heavy one can have half of them.
    [InlineData(new[] { 1, 16, 3 }, 100, 2, new[] { 25.0, 100, 75 })]
    [InlineData(new[] { 1, 2, 16 }, 100, 3, new[] { 100.0, 100, 100 })]
    [InlineData(new[] { 5 }, 0, 1, new[] { 0.0 })]
    public void Replicas_are_shared_by_weight_as_far_as_silos_can_hold_them(int[] weights, int shards, int replicas, double[] shares) =>
        Assert.Equal(shares, LoadRange.ByWeight(weights, [.. Enumerable.Repeat(replicas, shards)]).Select(static range => range.Share));

    [Theory]
    [InlineData(3, 2, 1, 2)]
    [InlineData(20, 4, 5, 5)]
    [InlineData(28, 4, 6, 8)]
    [InlineData(400, 4, 85, 115)]
    public void A_silo_may_be_fifteen_percent_or_a_part_of_a_replica_away_from_its_share(
        int shards, int silos, int least, int most) => Assert.All(
        LoadRange.ByWeight([.. Enumerable.Repeat(1, silos)], [.. Enumerable.Repeat(1, shards)]),
        range => Assert.Equal((least, most), (range.Least, range.Most)));
}
