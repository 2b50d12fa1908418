using CsCheck;
using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

public sealed class FewestMovesTests
{
    /// <summary>The weights of three silos, and for each shard a number that stands for the silos that have it.</summary>
    private static readonly Gen<(int[] Weights, int[] Shards)> AnySmall = Gen.Select(Gen.Int[1, 6].Array[3], Gen.Int[1, 6].Array[1, 7]);

    [Fact]
    public void No_smaller_set_of_moves_would_do() => AnySmall.Sample(
        static (weights, shards) =>
        {
            var ranges = LoadRange.ByWeight(weights, [.. shards.Select(int.PopCount)]);
            var moves = FewestMoves.Find(
                ranges, [.. shards.Select(static (silos, i) => new PlacedShard(new("orders", i), [.. SilosIn(silos)]))]);
            var after = shards.ToArray();
            foreach (var move in moves)
            {
                Assert.True((after[move.Shard] & (1 << move.From)) != 0 && (after[move.Shard] & (1 << move.To)) == 0);
                after[move.Shard] ^= (1 << move.From) | (1 << move.To);
            }

            Assert.All(ranges.Index(), range =>
                Assert.InRange(after.Count(silos => SilosIn(silos).Contains(range.Index)), range.Item.Least, range.Item.Most));
            Assert.Equal(CountFewest(ranges, shards, 0, new int[3]), moves.Count);
        },
        iter: 1000);

    [Fact]
    public void If_no_single_move_helps_others_make_room()
    {
        // Silo 1 lacks a replica. Silo 0 has one too many, but silo 1 has one of the same shards.
        LoadRange[] ranges = [.. ((int[])[1, 3, 1]).Select(static count => new LoadRange(count, count, count, true))];
        var moves = FewestMoves.Find(ranges, [new(new("orders", 0), [0, 1]), new(new("orders", 1), [0, 1]), new(new("orders", 2), [2])]);
        Assert.Equal([new(0, 0, 2), new(2, 2, 1)], moves.OrderBy(static move => move.Shard));
    }

    // Tries everything.
    private static int CountFewest(LoadRange[] ranges, int[] shards, int shard, int[] loads)
    {
        if (shard == shards.Length)
        {
            return loads.Zip(ranges).All(static silo => silo.First >= silo.Second.Least && silo.First <= silo.Second.Most) ? 0 : 1000;
        }

        return Enumerable.Range(1, 7).Where(silos => int.PopCount(silos) == int.PopCount(shards[shard])).Min(silos =>
            int.PopCount(silos & ~shards[shard])
            + CountFewest(ranges, shards, shard + 1, [.. loads.Select((load, i) => load + ((silos >> i) & 1))]));
    }

    private static IEnumerable<int> SilosIn(int silos) => Enumerable.Range(0, 3).Where(silo => (silos & (1 << silo)) != 0);
}
