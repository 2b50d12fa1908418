namespace MultiDc.Server.Control.Balancing;

/// <summary>Tells operators what stands in the way of a balanced datacenter.</summary>
internal static class BalanceObstacles
{
    /// <summary>The keyspaces that need more silos than will be left.</summary>
    public static List<string> DescribeMissingSilos(DatacenterId datacenter, BalancedSilo[] silos, SeatedShard[] shards)
    {
        var staying = silos.Count(static silo => !silo.IsLeaving);
        var have = $"{staying} {(staying == 1 ? "silo" : "silos")}{(staying < silos.Length ? " left" : "")}";
        return
        [
            .. shards.GroupBy(static shard => Names.KeyspaceOf(shard.Shard.Keyspace), static shard => shard.Replicas)
                .Select(static keyspace => (Name: keyspace.Key, Replicas: keyspace.Max()))
                .Where(keyspace => keyspace.Replicas > staying)
                .Select(keyspace => $"{datacenter} has {have} and {keyspace.Name} needs {keyspace.Replicas}: "
                    + $"start {(keyspace.Replicas - staying == 1 ? "one" : keyspace.Replicas - staying)} more, or lower --replicas"),
        ];
    }

    /// <summary>Why nothing may move for the sake of balance. Empty if it may.</summary>
    public static List<string> Describe(BalancedSilo[] silos, SeatedShard[] shards)
    {
        // A replica that waits for one more silo holds up nothing.
        var staying = silos.Count(static silo => !silo.IsLeaving);
        return
        [
            .. silos.Where(static silo => !silo.IsLeaving && !silo.IsRunning)
                .Select(static silo => $"{silo.Name} is down: until it runs, replicas move only away from silos that leave"),
            .. shards.Where(shard => shard.Replicas <= staying).SelectMany(static shard => shard.Homeless)
                .Select(static seat => $"{seat.Address} is on no known silo: until it is, replicas move only away from silos that leave"),
        ];
    }

    /// <summary>The replicas that should leave their silo, but cannot go to any other.</summary>
    public static List<string> DescribeBlocked(BalancedSilo[] silos, SeatedShard[] shards, IReadOnlyList<ShardMove> moves)
    {
        var planned = moves.Select(static move => (move.Shard, move.From)).ToHashSet();
        var down = string.Join(" or ", silos.Where(static silo => !silo.IsLeaving && !silo.IsRunning).Select(static silo => silo.Name));
        return
        [
            .. shards.Index().SelectMany(shard => shard.Item.Places
                .Where(place => silos[place.Silo].IsLeaving && !planned.Contains((shard.Index, place.Silo)))
                .Select(place => $"{place.Seat.Address} cannot leave {silos[place.Silo].Name} until {down} runs: "
                    + "all others have a replica of the shard")),
        ];
    }

    /// <summary>The replicas that wait until other replicas of their shard are up.</summary>
    public static IEnumerable<string> DescribeWaiting(BalancedSilo[] silos, SeatedShard[] shards, IReadOnlyList<ShardMove> moves) => moves
        .Select(move => (Move: move, Seat: shards[move.Shard].SeatOn(move.From)))
        .Where(static one => !one.Seat.AreOthersUp)
        .Select(one => $"{one.Seat.Address} cannot move from {silos[one.Move.From].Name} to {silos[one.Move.To].Name} now: "
            + "another replica of the shard is down");
}
