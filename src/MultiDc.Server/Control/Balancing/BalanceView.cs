using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control.Balancing;

/// <summary>What the balancer has seen of its datacenter. Pure.</summary>
/// <param name="Settings">What operators have decided.</param>
/// <param name="Registered">What the register of homes knows.</param>
/// <param name="Running">The running silos with their stores. Null: the silo did not answer.</param>
/// <param name="Ring">The ring.</param>
internal sealed record BalanceView(
    BalanceSettings Settings, RegisteredStores Registered, IReadOnlyList<(SiloPlace Silo, Guid? Store)> Running, RingSnapshot Ring)
{
    private readonly Dictionary<Guid, string> silos = SilosOf(Registered, Running);

    /// <summary>The name of the silo that has a store, or had it last. Null if it is not known.</summary>
    public string? SiloOf(Guid store) => silos.GetValueOrDefault(store);

    /// <summary>The running silo that has a store. Null if there is none.</summary>
    public SiloPlace? RunningSiloOf(Guid store) => Running.FirstOrDefault(one => one.Store == store).Silo;

    /// <summary>The replicas that can move. Those of dropped keyspaces stay where they are until the keyspace is restored.</summary>
    public IEnumerable<KeyValuePair<ReplicaAddress, ReplicaHome>> Seats =>
        Registered.Seats.Where(seat => !Ring.HasDropped(seat.Key.Shard.Keyspace));

    /// <summary>How many replicas of dropped keyspaces each silo has.</summary>
    public Dictionary<string, int> DroppedReplicas => Registered.Seats.Where(seat => Ring.HasDropped(seat.Key.Shard.Keyspace))
        .Select(seat => SiloOf(seat.Value.StoreId)).OfType<string>().CountBy(static silo => silo).ToDictionary();

    /// <summary>What operators must know about silos that leave, but have replicas that cannot.</summary>
    public IEnumerable<string> DroppedObstacles => DroppedReplicas.Where(silo => IsLeaving(silo.Key))
        .Select(static silo => $"{silo.Key} has {silo.Value} {(silo.Value == 1 ? "replica" : "replicas")} of dropped keyspaces, which "
            + "cannot move: restore or erase the keyspaces first, see 'multidc keyspace dropped'");

    /// <summary>The replicas that move, with the addresses of their new members.</summary>
    public IEnumerable<(ReplicaAddress Seat, ReplicaHome Home)> Moving =>
        Seats.Where(static seat => seat.Value.MovesTo is not null).Select(static seat => (seat.Key, seat.Value));

    /// <summary>
    /// True if silos share a store, which is then the home of all replicas. Hashing decides which silo runs one, and nothing is copied.
    /// </summary>
    public bool IsShared => Running.Where(static one => one.Store is not null).Select(static one => one.Store).Distinct().Count()
        < Running.Count(static one => one.Store is not null);

    /// <summary>Why nothing can be balanced here. Null if it can.</summary>
    public string? Obstacle =>
        Running.FirstOrDefault(static one => one.Store is null).Silo is { } silent
            ? $"{silent.Name} does not say which store it has"
            : null;

    // A silo that was removed gets nothing, as long as it runs.
    private bool IsLeaving(string? silo) => silo is not null && (Settings.Leaving.Contains(silo)
        || Running.Any(one => one.Silo.Name == silo && one.Store is { } store && Registered.Successors.ContainsKey(store)));

    /// <summary>The datacenter as the plan needs it.</summary>
    /// <param name="datacenter">Its name.</param>
    /// <param name="isResting">True for shards of which a replica has moved a short time ago.</param>
    /// <param name="isHeldUp">True for replicas whose shard has another replica that is down.</param>
    public BalancedDatacenter ToDatacenter(DatacenterId datacenter, Func<ShardId, bool> isResting, Func<ReplicaAddress, bool> isHeldUp)
    {
        var weights = Running.ToDictionary(static one => one.Silo.Name, static one => one.Silo.Weight);
        var names = silos.Values.Concat(weights.Keys).Distinct().Order(StringComparer.Ordinal);
        return new(
            datacenter,
            [.. names.Select(name => new BalancedSilo(
                name, weights.GetValueOrDefault(name, 1), weights.ContainsKey(name), IsLeaving(name)))],
            [.. Seats.Select(seat => new BalancedSeat(seat.Key, SiloOf(seat.Value.StoreId))
            {
                MovingTo = seat.Value.MovesTo is { } store ? SiloOf(store) ?? store.ToString() : null,
                IsResting = isResting(seat.Key.Shard) && !IsLeaving(SiloOf(seat.Value.StoreId)),
                AreOthersUp = !isHeldUp(seat.Key),
            })])
        {
            IsSpread = Settings.IsOn,
        };
    }

    private static Dictionary<Guid, string> SilosOf(RegisteredStores registered, IReadOnlyList<(SiloPlace Silo, Guid? Store)> running)
    {
        var silos = new Dictionary<Guid, string>();
        foreach (var name in registered.LastStores.Keys.Where(name => !registered.Successors.ContainsKey(registered.StoreOf(name))))
        {
            silos[registered.StoreOf(name)] = name;
        }

        // A store may have moved to another silo, which is not registered yet.
        foreach (var (silo, store) in running)
        {
            if (store is { } id)
            {
                silos[id] = silo.Name;
            }
        }

        return silos;
    }
}
