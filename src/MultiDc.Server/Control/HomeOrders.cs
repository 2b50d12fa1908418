using System.Collections.Immutable;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>What silos ask of the <see cref="ReplicaHomes"/> through the <see cref="RingGrain"/>.</summary>
internal sealed class HomeOrders(
    SystemShards shards, IDatacenterLinks links, ISiloTopology topology, ISiloStores stores, Balancer balancer, ReplicaUpkeep replicas)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly ReplicaHomes homes = shards.GetRegister(Patience);

    /// <inheritdoc cref="IHomeRegisterGrain.ClaimAsync"/>
    public Task<ReplicaHome?> ClaimAsync(string replica, Guid storeId, bool mayFound, ImmutableArray<string> apartFrom)
    {
        if (ReplicaAddress.TryParse(replica, out var seat) && seat.Shard == ShardId.Ring)
        {
            // The silo that asks may not know how many replicas the ring's own shard has here.
            apartFrom = [.. shards.RingPlaces.Where(place => place.Datacenter == seat.Datacenter && place != seat.Place.Seat())
                .Select(static place => ReplicaAddress.Of(ShardId.Ring, place).ToString())];
        }

        return homes.ClaimAsync(replica, storeId, mayFound, apartFrom.IsDefault ? [] : apartFrom);
    }

    /// <inheritdoc cref="IHomeRegisterGrain.GetHomeAsync"/>
    public Task<ReplicaHome?> GetHomeAsync(string replica) => homes.GetHomeAsync(replica);

    /// <inheritdoc cref="IHomeRegisterGrain.IsRetiredAsync"/>
    public Task<bool> IsRetiredAsync(Guid storeId) => homes.IsRetiredAsync(storeId);

    /// <inheritdoc cref="IHomeRegisterGrain.BeginMoveAsync"/>
    public async Task<ReplicaHome?> BeginMoveAsync(string seat, Guid from, Guid to, ImmutableArray<string> apartFrom)
    {
        try
        {
            return await homes.BeginMoveAsync(MemberAt(seat), from, to, apartFrom);
        }
        finally
        {
            balancer.LookAgain();
        }
    }

    /// <inheritdoc cref="IHomeRegisterGrain.CompleteMoveAsync"/>
    public Task<bool> CompleteMoveAsync(string member, Guid storeId)
    {
        var replica = MemberAt(member);
        replicas.WakeAgain(replica.Seat());
        return homes.CompleteMoveAsync(replica, storeId);
    }

    /// <inheritdoc cref="IHomeRegisterGrain.RegisterStoreAsync"/>
    public Task<bool> RegisterStoreAsync(string silo, Guid storeId, bool isNew) => homes.RegisterAsync(
        $"{links.Local}/{silo}", storeId, isNew, store => stores.MayHaveAsync(topology.SilosOf(links.Local), store, silo));

    private static ReplicaAddress MemberAt(string key) =>
        ReplicaAddress.TryParse(key, out var member) ? member : throw new ArgumentException($"'{key}' is not a replica");
}
