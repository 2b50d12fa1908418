using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Passes requests for a seat that was taken away on to the leader of its shard. Clients may know only the seats that the shard had before.
/// </summary>
internal sealed partial class FormerSeats(
    RingView policies, IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<FormerSeats> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ShardId, (ReplicaPlace Place, long FoundAt)> leaders = [];
    private readonly ConcurrentDictionary<string, KeyspaceDescriptor> ordered = [];

    /// <summary>Learns of an order to change replicas, which this silo may not have seen in the ring yet.</summary>
    public void Learn(KeyspaceDescriptor keyspace) => ordered[keyspace.Group] = keyspace;

    /// <summary>True if the shard shall not have the replica any more.</summary>
    public bool Contains(ReplicaAddress replica) =>
        Find(replica.Shard) is { } keyspace && !keyspace.Changed.Places.Contains(replica.Place.Seat());

    /// <summary>The leader of the replica's shard. Null if nobody knows another one than the replica itself.</summary>
    public async Task<IReplicaGrain?> FindLeaderAsync(ReplicaAddress replica)
    {
        var place = await FindPlaceAsync(replica.Shard);
        return place is { } leader && leader.Seat() != replica.Place.Seat() ? Find(replica.Shard, leader) : null;
    }

    private async Task<ReplicaPlace?> FindPlaceAsync(ShardId shard)
    {
        if (leaders.TryGetValue(shard, out var known) && time.GetElapsedTime(known.FoundAt) < Patience)
        {
            return known.Place;
        }

        foreach (var place in (Find(shard)?.FullPlaces ?? []).OrderBy(place => place.Datacenter == links.Local ? 0 : 1))
        {
            try
            {
                if (Find(shard, place) is { } replica
                    && await gate.Sign(replica).GetStatusAsync().WaitAsync(Patience, time) is { State: "running", LeaderPlace: { } leader })
                {
                    leaders[shard] = (leader, time.GetTimestamp());
                    return leader;
                }
            }
            catch (Exception exception)
            {
                LogNoStatus(logger, ReplicaAddress.Of(shard, place), exception.Message);
            }
        }

        return null;
    }

    private KeyspaceDescriptor? Find(ShardId shard) =>
        ordered.TryGetValue(shard.Keyspace, out var newer) && newer.ReplicasChange > policies.Ring.Version.Value ? newer
        : policies.Ring.TryGetGroup(shard.Keyspace, out var keyspace) ? keyspace
        : null;

    private IReplicaGrain? Find(ShardId shard, ReplicaPlace place) =>
        links.TryGetLink(place.Datacenter, out var link) && link.IsUp
        && link.TryGetGrain<IReplicaGrain>(ReplicaAddress.Of(shard, place).ToString(), out var grain) ? grain : null;

    [LoggerMessage(1069, LogLevel.Debug, "Replica {Replica} does not say who leads: {Reason}")]
    private static partial void LogNoStatus(ILogger logger, ReplicaAddress replica, string reason);
}
