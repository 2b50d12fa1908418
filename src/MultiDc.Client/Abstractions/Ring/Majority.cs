namespace MultiDc.Ring;

/// <summary>A replica or an acceptor that answers.</summary>
/// <param name="Datacenter">Where it is.</param>
/// <param name="IsWitness">True if it cannot lead.</param>
/// <param name="IsVoter">True if it has a vote. While the replicas change: among the new members.</param>
/// <param name="IsFormerVoter">True if the replicas change, and it has a vote among the old members.</param>
internal readonly record struct PresentMember(
    DatacenterId Datacenter, bool IsWitness = false, bool IsVoter = true, bool IsFormerVoter = false);

/// <summary>Whether a group has a majority, for status, health checks and the console. Raft and Paxos count their own votes.</summary>
internal static class Majority
{
    /// <summary>
    /// True if one member can lead, and reaches more than half of the voters. While the replicas change, it must also reach more than half
    /// of the former voters. With registers, each acceptor is a voter that can lead.
    /// </summary>
    /// <param name="present">The members that answer.</param>
    /// <param name="voters">The number of all voters, present or not.</param>
    /// <param name="formerVoters">The same for the old members. Zero unless the replicas change.</param>
    /// <param name="cuts">Pairs of datacenters of which the first does not reach the second.</param>
    public static bool Exists(
        ReadOnlySpan<PresentMember> present, int voters, int formerVoters = 0, IReadOnlySet<(DatacenterId, DatacenterId)>? cuts = null)
    {
        foreach (var candidate in present)
        {
            if (!candidate.IsVoter || candidate.IsWitness)
            {
                continue;
            }

            var (votes, formerVotes) = (0, 0);
            foreach (var other in present)
            {
                if (cuts is not { Count: > 0 } || !cuts.Contains((candidate.Datacenter, other.Datacenter)))
                {
                    votes += other.IsVoter ? 1 : 0;
                    formerVotes += other.IsFormerVoter ? 1 : 0;
                }
            }

            if (votes > voters / 2 && (formerVoters == 0 || formerVotes > formerVoters / 2))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The first datacenter without which a group has no majority, even if all else runs. Null if there is none.</summary>
    public static DatacenterId? FindVitalDatacenter(IReadOnlyCollection<ReplicaPlace> places) => places
        .Select(static place => (DatacenterId?)place.Datacenter).Distinct()
        .FirstOrDefault(lost => !Exists(
            [.. places.Where(place => place.Datacenter != lost).Select(static place => new PresentMember(place.Datacenter))],
            places.Count));
}
