using System.Collections.Immutable;
using MultiDc.Ring;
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
    /// member. So the group never has more voters than it was founded with, and no voter that does not know the group.
    /// </summary>
    /// <param name="configuration">The current members.</param>
    /// <param name="isCommitted">True if the current members are committed. Otherwise the next leader may undo the last change.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="next">The Raft id of the replica on its new home.</param>
    /// <param name="isWitness">True if the new home is configured as a witness.</param>
    /// <param name="silos">The silos of the ring. A new witness waits until they are known.</param>
    public static ReplacementPlan Next(
        GroupConfiguration configuration, bool isCommitted, ReplicaAddress replica, ReplicaId next, bool isWitness,
        ImmutableArray<RingMember> silos = default)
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
        if (others.Append(next).Any(id => configuration.Contains(id) && configuration.IsWitness(id) != isWitness))
        {
            return new([], false) { Refusal = isWitness
                ? "it held data, but its new silo is configured as a witness"
                : "it was a witness, but its new silo is configured as a full datacenter's" };
        }

        var removals = others.Select(static id => new ConfigurationChange(ConfigurationChangeKind.Remove, id));
        if (configuration.IsVoter(next))
        {
            return others.Length == 0 ? Settled : new([.. removals], false);
        }

        // If no other member has the seat's vote, the group gets all its new voters in one change, see ReplicaSetPlan.
        var takesVoteOver = others.Any(configuration.IsVoter);
        if (configuration.IsLearner(next))
        {
            var promotion = Add(isWitness ? ConfigurationChangeKind.AddWitness : ConfigurationChangeKind.AddVoter);
            return takesVoteOver ? new([promotion, .. removals], false) : Wait;
        }

        if (isWitness && silos.IsDefaultOrEmpty)
        {
            return Wait;
        }

        // Moves do not begin now, but a lost witness cannot wait: without it, no old silo could be restarted. Its loss was the one that the
        // shard survives, so this step adds no risk.
        if (isWitness && silos.Any(WitnessMoves.IsTooOld))
        {
            return takesVoteOver ? new([Add(ConfigurationChangeKind.AddWitnessAtOnce), .. removals], false) : Wait;
        }

        // Earlier attempts may have left learners whose stores are lost too. Remove them first, so that nobody waits for them.
        var learner = Add(isWitness ? ConfigurationChangeKind.AddWitnessLearner : ConfigurationChangeKind.AddLearner);
        return new([learner, .. removals.Where(removal => configuration.IsLearner(removal.Replica))], false);

        // Members that had the seat before, or were to have it. A later one may take it over from this replica.
        bool IsThere(ReplicaId id) => IsOfSeat(id) && Seats.TurnOf(PlaceOf(id)) <= replica.Turn();

        bool IsOfSeat(ReplicaId id) => id == GroupMembers.IdOf(replica.Place.Seat())
            || (configuration.Datacenters.TryGetValue(id, out var at) && at == place && PlaceOf(id).Seat() == replica.Place.Seat());

        ReplicaPlace PlaceOf(ReplicaId id) => new(replica.Datacenter, GroupMembers.OrdinalOf(id));

        ConfigurationChange Add(ConfigurationChangeKind kind) => new(kind, next, place);
    }
}
