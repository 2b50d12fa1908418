using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Knows which stores are needed to restore dropped keyspaces. The replicas of these do not run, and nobody replaces one whose store is
/// lost. So a majority of each shard's replicas must keep its stores, and so must a majority of the acceptors of registers.
/// </summary>
internal sealed class DroppedStores(ReplicaHomes register)
{
    /// <summary>Describes why a store must stay. Null if it need not.</summary>
    /// <param name="lost">The store.</param>
    /// <param name="here">What the register knows of the store's datacenter.</param>
    /// <param name="ring">The ring.</param>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<string?> FindNeedAsync(Guid lost, RegisteredStores here, RingSnapshot ring)
    {
        var keyspaces = ring.DroppedKeyspaces.Select(static dropped => dropped.Keyspace)
            .SelectMany(static keyspace => keyspace.HasRegisters ? keyspace.Acceptors : [keyspace], static (owner, one) => (owner, one))
            .ToDictionary(static at => at.one.Group, static at => at.owner);
        ReplicaAddress[] own =
        [
            .. here.Seats.Where(seat => (seat.Value.StoreId == lost || seat.Value.MovesTo == lost)
                && keyspaces.ContainsKey(seat.Key.Shard.Keyspace)).Select(static seat => seat.Key),
        ];
        if (own.Length == 0)
        {
            return null;
        }

        // There may be thousands of shards, and operators wait. So read whole lists.
        var (seats, retired) = (new Dictionary<ReplicaAddress, ReplicaHome>(here.Seats), here.Successors);
        foreach (var datacenter in own.SelectMany(seat => keyspaces[seat.Shard.Keyspace].Datacenters).Distinct()
            .Where(datacenter => datacenter != own[0].Datacenter))
        {
            var there = await register.ListAsync(datacenter, ring);
            retired = there.Successors;
            foreach (var (seat, home) in there.Seats)
            {
                seats.Add(seat, home);
            }
        }

        foreach (var seat in own)
        {
            // While its replicas change, a shard may still have its former voters only.
            var keyspace = keyspaces[seat.Shard.Keyspace];
            var all = keyspace.HasRegisters
                ? keyspace.Acceptors.Select(static acceptor => new ReplicaAddress(acceptor.ShardAt(0), acceptor.Datacenters[0]))
                : keyspace.Places.Select(place => ReplicaAddress.Of(seat.Shard, place));
            var kept = all.Count(other => other != seat && IsKept(other));
            if (keyspace.IsChangingReplicas || kept <= keyspace.Places.Length / 2)
            {
                return $"the disk of this silo may hold data that the dropped keyspace '{keyspace.Name}' needs to be restored. "
                    + "Restore or erase the keyspace first, see 'multidc keyspace dropped'";
            }
        }

        return null;

        bool IsKept(ReplicaAddress seat) => seats.TryGetValue(seat, out var home) && home.StoreId != lost
            && home.StoreId != ReplicaHome.NoStore && !retired.ContainsKey(home.StoreId);
    }
}
