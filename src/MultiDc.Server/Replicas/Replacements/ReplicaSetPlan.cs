using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// The next step that gives a group the replicas that its keyspace shall have. Pure. New replicas are learners until all have caught up.
/// Then one change makes them voters, and removes the members that are not wanted any more. So the group never depends on an even number of
/// voters on its way from one to three, and never has fewer copies than before or afterwards.
/// </summary>
/// <param name="Changes">The changes to propose as one membership change. Empty: nothing, or not now.</param>
/// <param name="IsDone">True if the group has exactly these replicas.</param>
/// <param name="Detail">What it waits for.</param>
internal sealed record ReplicaSetPlan(IReadOnlyList<ConfigurationChange> Changes, bool IsDone, string Detail)
{
    /// <summary>The seats where the group has no member yet.</summary>
    public IReadOnlyList<ReplicaPlace> Missing { get; private init; } = [];

    /// <summary>Makes the plan.</summary>
    /// <param name="configuration">The current members.</param>
    /// <param name="isCommitted">True if the current members are committed. Otherwise the next leader may undo the last change.</param>
    /// <param name="wanted">The seats that the group shall have.</param>
    /// <param name="placeOf">Finds the place of a member.</param>
    public static ReplicaSetPlan Next(
        GroupConfiguration configuration, bool isCommitted, IReadOnlyCollection<ReplicaPlace> wanted,
        Func<ReplicaId, ReplicaPlace?> placeOf)
    {
        if (configuration.IsJoint || !isCommitted)
        {
            return Wait("a membership change is in progress");
        }

        var seats = new Dictionary<ReplicaId, ReplicaPlace>();
        foreach (var id in configuration.Members)
        {
            if (placeOf(id) is not { } place)
            {
                return Wait($"it is not known where member {id} is");
            }

            seats.Add(id, place.Seat());
        }

        var empty = wanted.Except(configuration.Voters.Select(id => seats[id])).ToArray();
        var newcomers = empty.ToDictionary(
            static seat => seat, seat => configuration.Members.Where(id => configuration.IsLearner(id) && seats[id] == seat).ToArray());
        if (newcomers.Where(static at => at.Value.Length == 0).Select(static at => at.Key).ToArray() is { Length: > 0 } missing)
        {
            return Wait($"there is no replica yet in {string.Join(", ", missing)}") with { Missing = missing };
        }

        ConfigurationChange[] changes =
        [
            .. newcomers.Select(at => Promote(at.Value[^1], at.Key)),
            .. configuration.Members.Where(id => !wanted.Contains(seats[id]))
                .Select(static id => new ConfigurationChange(ConfigurationChangeKind.Remove, id)),
        ];
        return new(changes, changes.Length == 0, "");

        // A witness is among them if the order to remove it was taken back after this group had carried it out.
        ConfigurationChange Promote(ReplicaId learner, ReplicaPlace seat) => new(
            configuration.IsWitness(learner) ? ConfigurationChangeKind.AddWitness : ConfigurationChangeKind.AddVoter,
            learner, GroupMembers.TagOf(seat.Datacenter));
    }

    /// <summary>
    /// The voter to which the leader hands over before the group removes it. Otherwise the group would first notice that it has no leader.
    /// None if the leader stays, or if nobody can take over now. If a new voter comes in the leader's own datacenter, that one takes over
    /// after the change, so that the leadership does not move to another datacenter.
    /// </summary>
    public ReplicaId? FindSuccessor(GroupConfiguration configuration, ReplicaPlace leader, Func<ReplicaId, ReplicaPlace?> placeOf)
    {
        var leaving = Changes.Where(static change => change.Kind == ConfigurationChangeKind.Remove)
            .Select(static change => change.Replica).ToHashSet();
        var staying = configuration.Voters.Where(id => !leaving.Contains(id) && !configuration.IsWitness(id)).ToArray();
        return !leaving.Any(id => placeOf(id) == leader) ? null
            : staying.Where(IsNear).Cast<ReplicaId?>().FirstOrDefault() is { } near ? near
            : Changes.Any(change => change.Kind == ConfigurationChangeKind.AddVoter && IsNear(change.Replica)) ? null
            : staying.Cast<ReplicaId?>().FirstOrDefault();

        bool IsNear(ReplicaId id) => placeOf(id)?.Datacenter == leader.Datacenter;
    }

    private static ReplicaSetPlan Wait(string detail) => new([], false, detail);
}
