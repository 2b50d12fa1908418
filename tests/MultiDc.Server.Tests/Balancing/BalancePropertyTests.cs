using CsCheck;
using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

/// <summary>What holds in every datacenter. <see cref="BalancedWorld"/> checks each move.</summary>
public sealed class BalancePropertyTests
{
    private static readonly Gen<int[]> AnyWeights = Gen.OneOf(Gen.Int[1, 16].Array[1, 9], Gen.Const(1).Array[1, 9]);

    private static readonly Gen<BalancedWorld> AnyWorld =
        from weights in AnyWeights
        from crowded in Gen.Int[1, weights.Length]
        from most in Gen.Int[1, 3]
        from shards in Gen.Select(Gen.Int[1, 3], Gen.Int[1, most], Gen.Int).Array[0, 80]
        from atOnce in Gen.Int[1, 5]
        select NewWorld(weights, crowded, shards, atOnce);

    [Fact]
    public void From_any_start_balancing_ends_with_as_many_moves_as_the_first_plan_said() => AnyWorld.Sample(
        static world =>
        {
            var first = world.Plan;
            var last = world.Finish();
            Assert.Equal((0, 0), (last.Later, last.Stuck.Count));
            Assert.Equal(first.Next.Count + first.Later, world.Ordered.Count);
            var seats = world.Ordered.DistinctBy(static move => move.Seat).Count();
            Assert.True(seats == world.Ordered.Count, "violation: a replica moves twice");
            AssertBalanced(world);
        },
        iter: 600);

    [Fact]
    public void The_order_of_silos_and_seats_does_not_matter() => Gen.Select(AnyWorld, Gen.Int).Sample(
        static (world, seed) =>
        {
            var (silos, seats, random) = (world.Silos.ToArray(), world.Seats.ToArray(), new Random(seed));
            random.Shuffle(silos);
            random.Shuffle(seats);
            var (one, two) = (world.Plan, BalancePlan.For(new(BalancedWorld.East, silos, seats), world.MovesAtOnce));
            Assert.Equal(one.Next, two.Next);
            Assert.Equal((one.Later, one.Resting), (two.Later, two.Resting));
            Assert.Equal(one.Stuck, two.Stuck);
        },
        iter: 200);

    [Fact]
    public void One_more_silo_moves_its_share_and_hardly_more() => CheckAddedSilo(cases: 15);

    [Fact]
    [Trait("Tier", "cluster")]
    public void One_more_silo_moves_its_share_in_many_more_cases() => CheckAddedSilo(cases: 150);

    private static void CheckAddedSilo(int cases) =>
        Gen.Select(Gen.Int[1, 16], Gen.Int[1, 3], Gen.Int[1, 256], Gen.Int).Sample(
            static (silos, replicas, shards, seed) =>
            {
                var random = new Random(seed);
                var drafts = Enumerable.Range(0, shards).Select(_ => (1, Math.Min(replicas, silos), random.Next())).ToArray();
                var world = NewWorld([.. Enumerable.Repeat(1, silos)], silos, drafts, 8);
                world.Finish();
                world.Ordered.Clear();
                world.AddSilos("new").Finish();
                var share = world.Seats.Count / (silos + 1.0);
                Assert.True(
                    world.Ordered.Count <= Math.Max(Math.Ceiling(share), 1.25 * share),
                    $"violation: {world.Ordered.Count} moves, and the share is {share}");
                AssertBalanced(world);
            },
            iter: cases);

    /// <summary>Silos come, go, stop and start, and voters are down, while replicas move.</summary>
    [Fact]
    public void Whatever_happens_meanwhile_each_move_keeps_the_rules_and_balancing_ends() => CheckDisturbances(cases: 60);

    [Fact]
    [Trait("Tier", "cluster")]
    public void Whatever_happens_meanwhile_balancing_ends_in_many_more_cases() => CheckDisturbances(cases: 600);

    private static void CheckDisturbances(int cases) =>
        Gen.Select(AnyWorld, Gen.Select(Gen.Int[0, 9], Gen.Int[0, 1000]).Array[1, 40]).Sample(
            static (world, events) =>
            {
                foreach (var (kind, number) in events)
                {
                    var silo = world.Silos[number % world.Silos.Count].Name;
                    switch (kind)
                    {
                        case 0:
                            world.AddSilos($"new-{world.Silos.Count}");
                            break;
                        case 1:
                            world.Change(silo, static silo => silo with { IsLeaving = !silo.IsLeaving });
                            break;
                        case 2:
                            world.Change(silo, static silo => silo with { IsRunning = !silo.IsRunning });
                            break;
                        case 3:
                            world.Change(
                                seat => seat.Address.Shard.Number % 7 == number % 7,
                                static seat => seat with { AreOthersUp = !seat.AreOthersUp });
                            break;
                        case 4:
                            world.Change(
                                seat => seat.Address.Shard.Number % 5 == number % 5,
                                static seat => seat with { IsResting = !seat.IsResting });
                            break;
                        default:
                            world.Order();
                            world.Arrive(seat => seat.Address.Shard.Number % 2 == number % 2);
                            break;
                    }
                }

                foreach (var silo in world.Silos.ToArray())
                {
                    world.Change(silo.Name, static silo => silo with { IsRunning = true });
                }

                world.Change(static _ => true, static seat => seat with { AreOthersUp = true, IsResting = false });
                var last = world.Finish();
                var staying = world.Silos.Count(static silo => !silo.IsLeaving);
                if (world.Seats.GroupBy(static seat => seat.Address.Shard).All(shard => shard.Count() <= staying))
                {
                    Assert.Equal((0, 0), (last.Later, last.Stuck.Count));
                    Assert.All(world.Silos.Where(static silo => silo.IsLeaving), silo => Assert.Equal(0, world[silo.Name]));
                    AssertBalanced(world);
                }
                else
                {
                    Assert.NotEmpty(last.Stuck);
                }
            },
            iter: cases);

    // Where no silo has more than it can hold, its share is plain.
    private static void AssertBalanced(BalancedWorld world)
    {
        var silos = world.Silos.Where(static silo => !silo.IsLeaving).ToArray();
        if (silos.DistinctBy(static silo => silo.Weight).Count() > 1 && world.Seats.Any(static seat => seat.Address.Ordinal > 1))
        {
            return;
        }

        Assert.All(silos, silo =>
        {
            var share = (double)world.Seats.Count * silo.Weight / silos.Sum(static one => one.Weight);
            var load = world[silo.Name];
            Assert.True(
                Math.Abs(load - share) < Math.Max(1, (0.15 * share) + 0.001),
                $"violation: {silo} has {load} replicas, and its share is {share}");
        });
    }

    /// <summary>The replicas of a shard are on different silos. Some silos may begin with nothing.</summary>
    private static BalancedWorld NewWorld(int[] weights, int crowded, (int Keyspace, int Replicas, int Seed)[] shards, int atOnce)
    {
        var world = new BalancedWorld { MovesAtOnce = atOnce };
        world.Silos.AddRange(weights.Select(static (weight, i) => new BalancedSilo($"silo-{i}", weight)));
        foreach (var keyspace in shards.GroupBy(static shard => shard.Keyspace))
        {
            world.AddKeyspace($"keyspace-{keyspace.Key}", [.. keyspace.Select(shard =>
            {
                var silos = world.Silos.Select(static silo => silo.Name).Take(Math.Max(crowded, shard.Replicas)).ToArray();
                new Random(shard.Seed).Shuffle(silos);
                return silos.Take(shard.Replicas).ToArray();
            })]);
        }

        return world;
    }
}
