namespace MultiDc.Raft;

/// <summary>Who should lead, when some datacenters are preferred over others (§3.10 hands the leadership over).</summary>
internal static class PreferredLeader
{
    /// <summary>
    /// The replica to hand the leadership to. It is a full voter that is ready, in a datacenter that is preferred over the leader's. Of
    /// several, it is the one in the most preferred datacenter, and there the one with the least id. There is none while a joint
    /// configuration is in force.
    /// </summary>
    /// <param name="order">Datacenters, most preferred first. All others come last, and so do replicas whose datacenter is not
    /// known.</param>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="leader">Who leads now.</param>
    /// <param name="isReady">Whether a replica was heard lately and has caught up.</param>
    public static ReplicaId Choose(
        IReadOnlyList<DatacenterTag> order, GroupConfiguration configuration, ReplicaId leader, Func<ReplicaId, bool> isReady)
    {
        ArgumentNullException.ThrowIfNull(order);
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(isReady);
        if (configuration.IsJoint)
        {
            return ReplicaId.None;
        }

        var (best, bestRank) = (ReplicaId.None, RankOf(leader));
        foreach (var voter in configuration.Voters)
        {
            // Voters ascend, so the first of equals stays.
            if (RankOf(voter) is var rank && rank < bestRank && !configuration.IsWitness(voter) && isReady(voter))
            {
                (best, bestRank) = (voter, rank);
            }
        }

        return best;

        int RankOf(ReplicaId replica)
        {
            if (configuration.Datacenters.TryGetValue(replica, out var datacenter) && datacenter != default)
            {
                for (var i = 0; i < order.Count; i++)
                {
                    if (order[i] == datacenter)
                    {
                        return i;
                    }
                }
            }

            return order.Count;
        }
    }
}
