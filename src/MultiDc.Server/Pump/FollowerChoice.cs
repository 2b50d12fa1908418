using System.Collections.Immutable;

namespace MultiDc.Server.Pump;

/// <summary>
/// Lets a leader send new entries first to the followers that the silo's other leaders use. Only the pump's own turns use this class.
/// </summary>
/// <param name="silo">What the leaders of the silo have found.</param>
/// <param name="storeOf">The store of a follower.</param>
internal sealed class FollowerChoice(QuickestStores silo, Func<ReplicaId, Guid> storeOf)
{
    // The followers and their stores, in the order of this shard's last race.
    private ImmutableArray<ReplicaId> followers = [];
    private QuickestStores.Ranking? own;
    private QuickestStores.Ranking? followed;
    private ReplicaId[] preferred = [];

    /// <summary>Call this after the inputs of a round, before the node sends.</summary>
    public void Follow(RaftNode node)
    {
        if (node.TakeFollowersByQuickness() is { IsEmpty: false } race)
        {
            (followers, own) = (race, silo.Publish(ImmutableArray.CreateRange(race, storeOf)));
        }

        if (own is null || node.Role != RaftRole.Leader)
        {
            return;
        }

        var latest = silo.Latest(own);
        if (!ReferenceEquals(latest, followed))
        {
            (followed, preferred) = (latest, FollowersOf(latest.Stores, own.Stores));
        }

        node.PreferFollowers(preferred);
    }

    private ReplicaId[] FollowersOf(ImmutableArray<Guid> stores, ImmutableArray<Guid> ownStores) =>
        [.. followers.OrderBy(follower => stores.IndexOf(ownStores[followers.IndexOf(follower)]))];
}
