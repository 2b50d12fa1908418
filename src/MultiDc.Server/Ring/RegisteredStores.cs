using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>What the register of homes knows of a datacenter's stores.</summary>
/// <param name="LastStores">The last store of each silo that was ever registered, by the silo's name.</param>
/// <param name="Owners">The last silo of each store, by the store. Silos of other datacenters are included.</param>
/// <param name="Successors">The stores that replace retired ones. <see cref="ReplicaHomes.NoSuccessor"/>: the silo was forgotten.</param>
/// <param name="Homes">The homes of the datacenter's replicas, by the replica.</param>
internal sealed record RegisteredStores(
    IReadOnlyDictionary<string, Guid> LastStores, IReadOnlyDictionary<Guid, string> Owners, IReadOnlyDictionary<Guid, Guid> Successors,
    IReadOnlyDictionary<string, Guid> Homes)
{
    /// <summary>The homes of the datacenter's replicas by seat, with the stores that replicas move to.</summary>
    public IReadOnlyDictionary<ReplicaAddress, ReplicaHome> Seats { get; init; } = new Dictionary<ReplicaAddress, ReplicaHome>();

    /// <summary>
    /// The store of a silo that was registered. If the silo lost a disk before, and crashed while it registered the next one, its record
    /// still names the old one.
    /// </summary>
    public Guid StoreOf(string silo)
    {
        var store = LastStores[silo];
        while (Successors.TryGetValue(store, out var successor) && successor != ReplicaHomes.NoSuccessor)
        {
            store = successor;
        }

        return store;
    }
}
