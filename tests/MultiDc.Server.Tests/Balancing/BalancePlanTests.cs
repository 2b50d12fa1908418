using MultiDc.Ring;
using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

public sealed class BalancePlanTests
{
    private readonly BalancedWorld world = new();

    [Fact]
    public void A_new_silo_gets_its_share_and_the_others_exchange_nothing()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddEvenly("orders", 240).AddEvenly("carts", 30);
        Assert.Equal((0, 0), (world.Plan.Next.Count, world.Plan.Later));
        world.AddSilos("silo-4").Finish();
        Assert.All(world.Ordered, static move => Assert.Equal(("silo-4", MoveReason.Balance), (move.To, move.Reason)));

        // A quarter of 270 is 67.5, and 15 % less is enough.
        Assert.Equal(58, world["silo-4"]);
        Assert.InRange(world.Seats.Count(static seat => seat.Home == "silo-4" && seat.Address.Shard.Keyspace == "carts"), 5, 8);
    }

    /// <summary>This is why the plan begins with the present homes, and not with where hashing would put them.</summary>
    [Fact]
    public void Hashing_alone_would_not_keep_the_shares()
    {
        var unbalanced = Enumerable.Range(2, 15).Count(static silos =>
        {
            var ring = new HashRing(Enumerable.Range(1, silos).Select(static i => ($"silo-{i}", 1)));
            var loads = Enumerable.Range(0, 256)
                .CountBy(i => ring.OwnerOf(HashRing.HashOf($"orders/{i}@east"))!).Select(static silo => silo.Value);
            return loads.Any(load => Math.Abs(load - (256.0 / silos)) > 0.15 * 256 / silos);
        });
        Assert.Equal(13, unbalanced);
    }

    [Fact]
    public void Everything_leaves_a_silo_before_others_are_balanced()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddEvenly("orders", 30).AddSilos("silo-4");
        world.Change("silo-2", static silo => silo with { IsLeaving = true });
        world.MovesAtOnce = 5;
        Assert.Equal([new(Seat("orders/1@east"), "silo-2", "silo-4", MoveReason.SiloLeaves)], world.Plan.Next);
        Assert.Equal(9, world.Plan.Later);
        world.Finish();
        Assert.Equal((10, 0, 10, 10), (world["silo-1"], world["silo-2"], world["silo-3"], world["silo-4"]));
        Assert.Equal(10, world.Ordered.Count);
    }

    [Fact]
    public void Without_balancing_replicas_only_leave_drained_silos()
    {
        world.IsSpread = false;
        world.AddSilos("silo-1", "silo-2").AddEvenly("orders", 30).AddSilos("silo-3");
        Assert.Equal((0, 0, 0), (world.Plan.Next.Count, world.Plan.Later, world.Plan.Stuck.Count));
        world.Change("silo-1", static silo => silo with { IsLeaving = true });
        world.Finish();
        Assert.Equal((0, 15, 15), (world["silo-1"], world["silo-2"], world["silo-3"]));
    }

    [Fact]
    public void A_restart_moves_nothing()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddEvenly("orders", 30).AddSilos("silo-4");
        world.Change("silo-1", static silo => silo with { IsRunning = false });
        Assert.Equal((0, 0), (world.Plan.Next.Count, world.Plan.Later));
        Assert.Equal(["silo-1 is down: until it runs, replicas move only away from silos that leave"], world.Plan.Stuck);
        world.Change("silo-1", static silo => silo with { IsRunning = true });
        Assert.NotEmpty(world.Plan.Next);
    }

    [Fact]
    public void Replicas_leave_a_silo_that_is_down_but_go_to_none()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3", "silo-4").AddEvenly("orders", 40);
        world.Change("silo-1", static silo => silo with { IsLeaving = true, IsRunning = false });
        world.Change("silo-2", static silo => silo with { IsRunning = false });
        world.Finish();
        Assert.Equal((0, 10, 15, 15), (world["silo-1"], world["silo-2"], world["silo-3"], world["silo-4"]));
    }

    [Fact]
    public void A_replica_stays_if_only_a_silo_that_is_down_could_take_it()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddKeyspace("orders", ["silo-1", "silo-2"]);
        world.Change("silo-1", static silo => silo with { IsLeaving = true });
        world.Change("silo-3", static silo => silo with { IsRunning = false });
        Assert.Equal((0, 1), (world.Plan.Next.Count, world.Plan.Later));
        Assert.Equal("orders/0@east cannot leave silo-1 until silo-3 runs: all others have a replica of the shard", world.Plan.Stuck[0]);
    }

    [Theory]
    [InlineData(3, "east has 2 silos left and orders needs 3: start one more, or lower --replicas")]
    [InlineData(2, null)]
    public void If_too_few_silos_are_left_nothing_moves(int replicas, string? why)
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddEvenly("orders~7", 3, replicas).AddEvenly("carts", 30);
        world.Change("silo-3", static silo => silo with { IsLeaving = true });
        Assert.Equal(why is null ? [] : [why], world.Plan.Stuck);
        Assert.Equal(why is null, world.Plan.Next.Count > 0);
        Assert.Equal(world["silo-3"], world.Plan.Next.Count + world.Plan.Later);
    }

    [Fact]
    public void A_replica_that_waits_for_one_more_silo_holds_up_no_other()
    {
        world.AddSilos("silo-1", "silo-2").AddKeyspace("orders", ["silo-1", "silo-2", null])
            .AddKeyspace("carts", ["silo-1"], ["silo-1"], ["silo-1"]);
        Assert.Equal([new(Seat("carts/0@east"), "silo-1", "silo-2", MoveReason.Balance)], world.Plan.Next);
        Assert.Equal(["east has 2 silos and orders needs 3: start one more, or lower --replicas"], world.Plan.Stuck);
    }

    [Fact]
    public void Nothing_is_balanced_while_nobody_knows_where_a_replica_is()
    {
        world.AddSilos("silo-1", "silo-2").AddKeyspace("orders", [null], ["silo-1"], ["silo-1"], ["silo-1"]);
        Assert.Empty(world.Plan.Next);
        Assert.Equal(["orders/0@east is on no known silo: until it is, replicas move only away from silos that leave"], world.Plan.Stuck);
    }

    [Fact]
    public void A_shard_whose_voters_are_not_all_up_waits_and_others_go_first()
    {
        world.AddSilos("silo-1", "silo-2").AddKeyspace("orders", ["silo-1"], ["silo-1"]);
        world.Change("silo-1", static silo => silo with { IsLeaving = true });
        world.Change("orders/0@east", static seat => seat with { AreOthersUp = false });
        Assert.Equal(["orders/0@east cannot move from silo-1 to silo-2 now: another replica of the shard is down"], world.Plan.Stuck);
        Assert.Equal([new(Seat("orders/1@east"), "silo-1", "silo-2", MoveReason.SiloLeaves)], world.Plan.Next);
        Assert.Equal(1, world.Plan.Later);
    }

    [Fact]
    public void A_shard_rests_after_a_move()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3", "silo-4").AddKeyspace("orders", ["silo-1", "silo-2"]);
        world.Change("silo-1", static silo => silo with { IsLeaving = true });
        world.Change("orders/0@east#2", static seat => seat with { IsResting = true });
        Assert.Equal((0, 1, 1), (world.Plan.Next.Count, world.Plan.Later, world.Plan.Resting));
        Assert.Empty(world.Plan.Stuck);
    }

    [Fact]
    public void No_more_moves_are_under_way_than_allowed()
    {
        world.AddSilos("silo-1", "silo-2", "silo-3").AddEvenly("orders", 60).AddSilos("silo-4", "silo-5", "silo-6");
        Assert.Equal(2, world.Order().Next.Count);
        Assert.Empty(world.Order().Next);
        world.MovesAtOnce = 9;
        Assert.Single(world.Order().Next);
        world.Arrive();
        world.MovesAtOnce = 0;
        Assert.Equal((0, 24), (world.Order().Next.Count, world.Plan.Later));
    }

    [Fact]
    public void Replicas_of_usual_size_move_first()
    {
        world.AddSilos("silo-1").AddKeyspace("orders", ["silo-1"], ["silo-1"], ["silo-1"], ["silo-1"]).AddSilos("silo-2");
        foreach (var (seat, bytes) in world.Seats.Select(static seat => $"{seat.Address}").Zip([1000L, 0, 320, 400]))
        {
            world.Change(seat, one => one with { SizeBytes = bytes });
        }

        world.Finish();
        Assert.Equal(["orders/3@east", "orders/2@east"], world.Ordered.Select(static move => $"{move.Seat}"));
    }

    private static ReplicaAddress Seat(string text) =>
        ReplicaAddress.TryParse(text, out var seat) ? seat : throw new ArgumentException(text);
}
