using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// Finds out why a running replica hears no leader. Either another member has replaced it, or its group has changed so much that it does
/// not recognize the leader. A group sends nothing to a member that it has removed, so the replica has to ask.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="claims">Asks the ring.</param>
/// <param name="stepAsideIfElsewhere">Ends the activation and returns true if another silo of the datacenter has the replica.</param>
/// <param name="presentToAll">Asks the other replicas, whose answers name the group's current members.</param>
internal sealed class RemovalCheck(
    ReplicaAddress replica, HomeClaims claims, Func<ValueTask<bool>> stepAsideIfElsewhere, Action presentToAll)
{
    private static readonly MovedAway Succeeded = new("its successor has its place");

    /// <summary>Returns why the replica must stop, or null if it continues.</summary>
    /// <param name="hasLeft">True if its own log says that the group has removed it.</param>
    /// <param name="hasOnlySeat">True if its own log names no voter in another seat. An empty log names none.</param>
    public async Task<NotHere?> RunAsync(bool hasLeft, bool hasOnlySeat)
    {
        if (hasLeft && await claims.FindSuccessorAsync(replica) is { } successor)
        {
            return successor;
        }

        // The only replica of a shard has no peer that could tell it.
        if (!hasLeft && hasOnlySeat && await claims.HasMovedAwayAsync(replica))
        {
            return Succeeded;
        }

        // The ring may be unable to answer. If this is a replica of the ring's own shard, the ring may need the successor for that.
        if ((hasLeft || hasOnlySeat) && await stepAsideIfElsewhere())
        {
            return Succeeded;
        }

        // Whatever its log says may be outdated: it may have been cut off while members changed, or before it became one.
        presentToAll();
        return null;
    }
}
