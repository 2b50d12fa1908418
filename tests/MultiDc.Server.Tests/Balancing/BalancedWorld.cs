using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

/// <summary>A datacenter whose replicas move as the plans say. It checks what must hold at every moment.</summary>
internal sealed class BalancedWorld
{
    public static readonly DatacenterId East = new("east");

    private readonly HashSet<(ShardId Shard, string Silo)> left = [];

    public List<BalancedSilo> Silos { get; } = [];

    public List<BalancedSeat> Seats { get; private set; } = [];

    /// <summary>The moves that were ordered since this was last cleared.</summary>
    public List<SeatMove> Ordered { get; } = [];

    public int MovesAtOnce { get; set; } = 2;

    public bool IsSpread { get; set; } = true;

    public BalancePlan Plan => BalancePlan.For(new(East, Silos, Seats) { IsSpread = IsSpread }, MovesAtOnce);

    public int this[string silo] => Seats.Count(seat => seat.Home == silo);

    /// <summary>Adds silos of weight 1.</summary>
    public BalancedWorld AddSilos(params string[] names)
    {
        Silos.AddRange(names.Select(static name => new BalancedSilo(name)));
        return this;
    }

    /// <summary>Adds a keyspace, whose shards have their replicas on these silos.</summary>
    public BalancedWorld AddKeyspace(string keyspace, params string?[][] shards)
    {
        Seats.AddRange(shards.SelectMany((homes, shard) => homes.Select(
            (home, i) => new BalancedSeat(new(new(keyspace, shard), East, i + 1), home))));
        return this;
    }

    /// <summary>Adds a keyspace whose replicas go round all silos.</summary>
    public BalancedWorld AddEvenly(string keyspace, int shards, int replicas = 1) => AddKeyspace(
        keyspace,
        [.. Enumerable.Range(0, shards).Select(
            shard => Enumerable.Range(shard * replicas, replicas).Select(i => Silos[i % Silos.Count].Name).ToArray())]);

    public void Change(string silo, Func<BalancedSilo, BalancedSilo> change)
    {
        var index = Silos.FindIndex(one => one.Name == silo);
        Silos[index] = change(Silos[index]);

        // What was a step back may now be the way.
        left.Clear();
    }

    public void Change(Func<BalancedSeat, bool> which, Func<BalancedSeat, BalancedSeat> change) =>
        Seats = [.. Seats.Select(seat => which(seat) ? change(seat) : seat)];

    public void Change(string seat, Func<BalancedSeat, BalancedSeat> change) => Change(one => $"{one.Address}" == seat, change);

    /// <summary>Begins what the plan says.</summary>
    public BalancePlan Order()
    {
        var plan = Plan;
        foreach (var move in plan.Next)
        {
            Check(move);
            Change(seat => seat.Address == move.Seat, seat => seat with { MovingTo = move.To });
            Ordered.Add(move);
        }

        BalancedSeat[] moving = [.. Seats.Where(static seat => seat.MovingTo is not null)];
        Assert.True(plan.Next.Count == 0 || moving.Length <= MovesAtOnce, "violation: more moves at once than allowed");
        Assert.True(moving.DistinctBy(static seat => seat.Home).Count() == moving.Length, "violation: a silo gives two replicas at once");
        Assert.True(
            moving.DistinctBy(static seat => seat.MovingTo).Count() == moving.Length, "violation: a silo takes two replicas at once");
        return plan;
    }

    /// <summary>Ends the moves that are under way, or some of them.</summary>
    public void Arrive(Func<BalancedSeat, bool>? which = null) => Change(
        seat => seat.MovingTo is not null && which?.Invoke(seat) != false,
        static seat => seat with { Home = seat.MovingTo, MovingTo = null });

    /// <summary>Goes on until nothing moves any more.</summary>
    /// <returns>The last plan.</returns>
    public BalancePlan Finish()
    {
        Arrive();
        for (var plan = Order(); ; plan = Order())
        {
            if (plan.Next.Count == 0)
            {
                return plan;
            }

            Arrive();
        }
    }

    private void Check(SeatMove move)
    {
        var seat = Seats.Single(one => one.Address == move.Seat);
        var others = Seats.Where(one => one.Address.Shard == move.Seat.Shard && one != seat).ToArray();
        var (from, to) = (Silos.Single(silo => silo.Name == move.From), Silos.Single(silo => silo.Name == move.To));
        Assert.Equal(move.From, seat.Home);
        Assert.True(
            others.All(other => other.Home != move.To && other.MovingTo != move.To),
            $"violation: two replicas of a shard on one silo: {move}");
        Assert.True(
            others.Append(seat).All(static one => one.MovingTo is null && !one.IsResting),
            $"violation: its shard moves or rests: {move}");
        Assert.True(seat.AreOthersUp, $"violation: another voter is down: {move}");
        Assert.True(to.IsRunning && !to.IsLeaving, $"violation: the silo is down or leaves: {move}");
        Assert.Equal(from.IsLeaving ? MoveReason.SiloLeaves : MoveReason.Balance, move.Reason);
        Assert.True(
            from.IsLeaving || Silos.All(static silo => silo.IsRunning || silo.IsLeaving),
            $"violation: a restart moves something: {move}");
        left.Add((move.Seat.Shard, move.From));
        Assert.True(!left.Contains((move.Seat.Shard, move.To)), $"violation: it moves back: {move}");
    }
}
