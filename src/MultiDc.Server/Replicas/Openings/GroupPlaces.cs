using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Openings;

/// <summary>
/// Knows where the other replicas of a group are, for one opening of a replica. The group may have changed while the replica was away. So
/// this combines what the replica's own log says, what others have answered, and what the ring lists now.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="opened">The opening.</param>
/// <param name="links">Knows the datacenters.</param>
/// <param name="policies">Knows the ring.</param>
/// <param name="own">What the replica's log says now.</param>
internal sealed class GroupPlaces(
    ReplicaAddress replica, Opened opened, IDatacenterLinks links, RingView policies, Func<KnownConfiguration> own)
{
    private readonly GroupMember self = opened.MemberAt(replica);
    private readonly GroupMembers members = opened.MembersIn(() => links.Datacenters);
    private readonly Lock learning = new();
    private KnownConfiguration told = KnownConfiguration.None;
    private volatile bool hasSeat = opened.HasSeat;

    /// <summary>The group as it is known now.</summary>
    public KnownGroup Group
    {
        get
        {
            lock (learning)
            {
                var latest = own().Or(told).Configuration;
                members.Follow(latest);
                var (listed, wanted) = policies.Ring.TryGetGroup(replica.Shard.Keyspace, out var keyspace)
                    ? (keyspace.Places, keyspace.Changed.Places)
                    : (opened.Descriptor.Places, opened.Descriptor.Places);
                return new(self, hasSeat, latest, listed, wanted, members) { IsChanging = keyspace?.IsChangingReplicas == true };
            }
        }
    }

    /// <summary>Learns what another replica knows. Nothing that was learned before is forgotten for something earlier.</summary>
    public void Learn(KnownConfiguration known)
    {
        lock (learning)
        {
            told = told.Or(known);
        }
    }

    /// <summary>The replica has its seat now, so nobody else answers there.</summary>
    public void TakeSeat() => hasSeat = true;

    /// <summary>Calls back, from any thread, when the ring lists other places. Dispose of the result to stop that.</summary>
    public IDisposable WhenListedChange(Action changed) => policies.WhenPlacesChange(replica.Shard.Keyspace, changed);
}
