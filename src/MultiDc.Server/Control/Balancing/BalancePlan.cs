namespace MultiDc.Server.Control.Balancing;

/// <summary>Why a replica moves.</summary>
internal enum MoveReason
{
    /// <summary>All replicas leave the silo.</summary>
    SiloLeaves,

    /// <summary>The silo has more than its share, or the other one has less.</summary>
    Balance,
}

/// <summary>A move to order.</summary>
/// <param name="Seat">The replica.</param>
/// <param name="From">The silo that it leaves.</param>
/// <param name="To">The silo that it moves to.</param>
/// <param name="Reason">Why it moves.</param>
internal sealed record SeatMove(ReplicaAddress Seat, string From, string To, MoveReason Reason);

/// <summary>
/// Decides which replicas of a datacenter move to other silos next. Pure: the same datacenter gives the same plan on every silo. Make a new
/// plan whenever something has changed. Each move that is done brings the end one move nearer, and no replica moves back.
/// </summary>
/// <param name="Next">The moves to order now.</param>
/// <param name="Later">How many moves are left after these. Those that are under way do not count.</param>
/// <param name="Resting">How many of the later ones wait because a replica of the shard has moved a short time ago.</param>
/// <param name="Stuck">What cannot move now, and what keeps the datacenter from being balanced, in words for operators.</param>
internal sealed record BalancePlan(IReadOnlyList<SeatMove> Next, int Later, int Resting, IReadOnlyList<string> Stuck)
{
    /// <summary>Makes the plan.</summary>
    /// <param name="datacenter">The datacenter as it is now.</param>
    /// <param name="movesAtOnce">
    /// How many moves may be under way. Each silo gives at most one replica at a time, and takes at most one.
    /// </param>
    public static BalancePlan For(BalancedDatacenter datacenter, int movesAtOnce)
    {
        BalancedSilo[] silos = [.. datacenter.Silos.OrderBy(static silo => silo.Name, StringComparer.Ordinal)];
        var shards = SeatedShard.AllOf(datacenter.Seats, silos);
        var staying = silos.Count(static silo => !silo.IsLeaving);
        var stuck = BalanceObstacles.DescribeMissingSilos(datacenter.Name, silos, shards);
        if (shards.Any(shard => shard.Replicas > staying && shard.Places.Any(IsOnLeaving)))
        {
            return new([], shards.Sum(shard => shard.Places.Count(IsOnLeaving)), 0, stuck);
        }

        var obstacles = datacenter.IsSpread ? BalanceObstacles.Describe(silos, shards) : [];
        var ranges = RangesOf(silos, shards, mayBalance: datacenter.IsSpread && obstacles.Count == 0);
        var moves = FewestMoves.Find(ranges, [.. shards.Select(static shard => shard.ToPlaced())]);
        var next = ChooseNext(silos, shards, moves, movesAtOnce);
        var blocked = BalanceObstacles.DescribeBlocked(silos, shards, moves);
        return new(
            next, moves.Count + blocked.Count - next.Count, moves.Count(move => shards[move.Shard].IsResting),
            [.. stuck, .. blocked, .. BalanceObstacles.DescribeWaiting(silos, shards, moves), .. obstacles]);

        bool IsOnLeaving(SeatPlace place) => silos[place.Silo].IsLeaving;
    }

    // Nothing moves for the sake of balance while a silo is away: it comes back with its replicas. Those that leave then go where there are
    // few, whatever the ranges.
    private static LoadRange[] RangesOf(BalancedSilo[] silos, SeatedShard[] shards, bool mayBalance)
    {
        var staying = Enumerable.Range(0, silos.Length).Where(silo => !silos[silo].IsLeaving).ToArray();
        var shares = LoadRange.ByWeight(
            [.. staying.Select(silo => silos[silo].Weight)], [.. shards.Select(static shard => shard.Places.Count)]);
        var loads = shards.SelectMany(static shard => shard.Places).CountBy(static place => place.Silo).ToDictionary();
        var ranges = new LoadRange[silos.Length];
        foreach (var (silo, share) in staying.Zip(shares))
        {
            var load = loads.GetValueOrDefault(silo);
            ranges[silo] = mayBalance ? share
                : silos[silo].IsRunning ? share with { Least = load, Most = int.MaxValue }
                : share with { Least = load, Most = load, MayTake = false };
        }

        return ranges;
    }

    private static List<SeatMove> ChooseNext(BalancedSilo[] silos, SeatedShard[] shards, IReadOnlyList<ShardMove> moves, int movesAtOnce)
    {
        BalancedSeat[] moving = [.. shards.Where(static shard => shard.IsMoving).SelectMany(static shard => shard.Seats)
            .Where(static seat => seat.MovingTo is not null)];
        var giving = moving.Select(static seat => seat.Home).ToHashSet();
        var taking = moving.Select(static seat => seat.MovingTo).ToHashSet();
        var ready = moves
            .Where(move => shards[move.Shard] is { IsMoving: false, IsResting: false } shard && shard.SeatOn(move.From).AreOthersUp)
            .ToLookup(move => silos[move.From].IsLeaving);

        // Silos that leave do not wait for others to be balanced.
        var next = new List<SeatMove>();
        foreach (var move in ready[ready.Contains(true)].DistinctBy(static move => move.Shard))
        {
            var (from, to) = (silos[move.From], silos[move.To]);
            if (moving.Length + next.Count < movesAtOnce && !giving.Contains(from.Name) && !taking.Contains(to.Name))
            {
                giving.Add(from.Name);
                taking.Add(to.Name);
                var seat = shards[move.Shard].SeatOn(move.From).Address;
                next.Add(new(seat, from.Name, to.Name, from.IsLeaving ? MoveReason.SiloLeaves : MoveReason.Balance));
            }
        }

        return next;
    }
}
