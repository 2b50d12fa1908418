namespace MultiDc.Server.Control.Balancing;

/// <summary>A replica on a silo, which is given by its number. One that is moving counts where it goes.</summary>
internal readonly record struct SeatPlace(int Silo, BalancedSeat Seat);

/// <summary>A shard's replicas in the datacenter.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Places">The replicas that have a silo of their own, by their addresses.</param>
/// <param name="Homeless">The others.</param>
internal sealed record SeatedShard(ShardId Shard, IReadOnlyList<SeatPlace> Places, IReadOnlyList<BalancedSeat> Homeless)
{
    /// <summary>All replicas.</summary>
    public IEnumerable<BalancedSeat> Seats => Places.Select(static place => place.Seat).Concat(Homeless);

    /// <summary>How many silos the shard needs.</summary>
    public int Replicas => Places.Count + Homeless.Count;

    /// <summary>True if a replica is moving. There is one move of a shard at a time.</summary>
    public bool IsMoving { get; } =
        Places.Any(static place => place.Seat.MovingTo is not null) || Homeless.Any(static seat => seat.MovingTo is not null);

    /// <summary>True if a replica has moved a short time ago.</summary>
    public bool IsResting { get; } = Places.Any(static place => place.Seat.IsResting) || Homeless.Any(static seat => seat.IsResting);

    /// <summary>The replica on this silo.</summary>
    public BalancedSeat SeatOn(int silo) => Places.First(place => place.Silo == silo).Seat;

    /// <summary>The shard as <see cref="FewestMoves"/> sees it.</summary>
    public PlacedShard ToPlaced() => new(Shard, [.. Places.Select(static place => place.Silo)]);

    /// <summary>
    /// All shards, in an order that does not depend on that of the seats. Where the choice is free, earlier ones move. So those that can
    /// move now come first. Of these, those of usual size come first, so that a silo's part of the bytes is about its part of the replicas.
    /// </summary>
    public static SeatedShard[] AllOf(IEnumerable<BalancedSeat> seats, IReadOnlyList<BalancedSilo> silos)
    {
        var numbers = silos.Index().ToDictionary(static silo => silo.Item.Name, static silo => silo.Index);
        return
        [
            .. seats.GroupBy(static seat => seat.Address.Shard.Keyspace).OrderBy(static keyspace => keyspace.Key, StringComparer.Ordinal)
                .SelectMany(keyspace =>
                {
                    var usualBytes = keyspace.Average(static seat => seat.SizeBytes) ?? 0;
                    return keyspace.GroupBy(static seat => seat.Address.Shard).Select(shard => Of(shard, numbers))
                        .OrderBy(static shard =>
                            shard.IsMoving || shard.IsResting || shard.Places.Any(static place => !place.Seat.AreOthersUp))
                        .ThenBy(shard => shard.Places.Sum(place => Math.Abs((place.Seat.SizeBytes ?? usualBytes) - usualBytes)))
                        .ThenBy(static shard => shard.Shard.Number);
                }),
        ];
    }

    // If records are read while they change, two replicas may seem to be on the same silo. Then the second one counts as homeless.
    private static SeatedShard Of(IGrouping<ShardId, BalancedSeat> shard, Dictionary<string, int> numbers)
    {
        var places = new List<SeatPlace>();
        var homeless = new List<BalancedSeat>();
        foreach (var seat in shard.OrderBy(static seat => seat.Address.Ordinal))
        {
            if ((seat.MovingTo ?? seat.Home) is { } name && numbers.TryGetValue(name, out var silo)
                && places.All(place => place.Silo != silo))
            {
                places.Add(new(silo, seat));
            }
            else
            {
                homeless.Add(seat);
            }
        }

        return new(shard.Key, places, homeless);
    }
}
