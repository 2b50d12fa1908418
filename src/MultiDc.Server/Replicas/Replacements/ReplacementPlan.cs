using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>The next step that moves a replica to its new home, and removes it from all others. Pure.</summary>
/// <param name="Changes">The changes to propose as one membership change. Empty: nothing, or not now.</param>
/// <param name="IsSettled">True if nothing is left to do.</param>
internal sealed record ReplacementPlan(IReadOnlyList<ConfigurationChange> Changes, bool IsSettled)
{
    /// <summary>Why the new home can never replace the old one. Null if it can.</summary>
    public string? Refusal { get; private init; }

    /// <summary>True if a later member has the vote of the replica's seat.</summary>
    public bool IsOutdated { get; private init; }

    private static readonly ReplacementPlan Wait = new([], false);
    private static readonly ReplacementPlan Settled = new([], true);
    private static readonly ReplacementPlan Outdated = new([], false) { IsOutdated = true };

    /// <summary>
    /// The new member is first a learner, which has no vote. When it has caught up, one joint change makes it a voter and removes the old
    /// member. So the group never has more voters than it was founded with. A witness has no state, so it need not catch up.
    /// </summary>
    /// <param name="configuration">The current members.</param>
    /// <param name="isCommitted">True if the current members are committed. Otherwise the next leader may undo the last change.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="next">The Raft id of the replica on its new home.</param>
    /// <param name="isWitness">True if the new home is configured as a witness.</param>
    public static ReplacementPlan Next(GroupConfiguration configuration, bool isCommitted, ReplicaAddress replica, ReplicaId next, bool isWitness)
    {
        if (configuration.IsJoint || !isCommitted)
        {
            return Wait;
        }

        var place = GroupMembers.TagOf(replica.Datacenter);
        if (configuration.Voters.Any(id => IsOfSeat(id) && Seats.TurnOf(PlaceOf(id)) > replica.Turn()))
        {
            return Outdated;
        }

        var others = configuration.Members.Where(id => id != next && IsThere(id)).ToArray();
        var removals = others.Select(static id => new ConfigurationChange(ConfigurationChangeKind.Remove, id));
        var wasWitness = configuration.IsVoter(next) ? configuration.IsWitness(next) : others.Any(configuration.IsWitness);
        if (wasWitness != isWitness)
        {
            return new([], false) { Refusal = wasWitness
                ? "it was a witness, but its new silo is configured as a full datacenter's"
                : "it held data, but its new silo is configured as a witness" };
        }

        return configuration.IsVoter(next) ? (others.Length == 0 ? Settled : new([.. removals], false))
            : isWitness ? new([Add(ConfigurationChangeKind.AddWitness), .. removals], false)

            // Nobody had the seat before. Then the group gets all its new voters in one change, see ReplicaSetPlan.
            : configuration.IsLearner(next) && !others.Any(configuration.IsVoter) ? Wait
            : configuration.IsLearner(next) ? new([Add(ConfigurationChangeKind.AddVoter), .. removals], false)

            // Earlier attempts may have left learners whose stores are lost too. Remove them first, so that nobody waits for them.
            : new([Add(ConfigurationChangeKind.AddLearner), .. removals.Where(removal => configuration.IsLearner(removal.Replica))], false);

        // Members that had the seat before, or were to have it. A later one may take it over from this replica.
        bool IsThere(ReplicaId id) => IsOfSeat(id) && Seats.TurnOf(PlaceOf(id)) <= replica.Turn();

        bool IsOfSeat(ReplicaId id) => id == GroupMembers.IdOf(replica.Place.Seat())
            || (configuration.Datacenters.TryGetValue(id, out var at) && at == place && PlaceOf(id).Seat() == replica.Place.Seat());

        ReplicaPlace PlaceOf(ReplicaId id) => new(replica.Datacenter, GroupMembers.OrdinalOf(id));

        ConfigurationChange Add(ConfigurationChangeKind kind) => new(kind, next, place);
    }
}
