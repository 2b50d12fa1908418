namespace MultiDc.Server.Basics;

/// <summary>What follows from the answers to a presentation so far.</summary>
internal enum PresentationOutcome
{
    /// <summary>The opening must wait.</summary>
    Waiting,

    /// <summary>The opening may take part.</summary>
    Accepted,

    /// <summary>The opening must never take part.</summary>
    Refused,
}

/// <summary>
/// Decides when an opening may take part. Pure.
/// <para>
/// One replica that remembers more than the store is enough to refuse the opening. To accept it, enough others must agree to form a
/// majority with the presented replica, and the current leader must be among them. A leader that is still followed has everything that the
/// replica acknowledged last, and while it lives, the group does not need this replica.
/// </para>
/// <para>
/// The majority is that of the latest configuration that anybody has told (<see cref="KnownConfiguration"/>), and of both halves if that is
/// joint. These replicas elect leaders and commit entries now. The founders may be too few, or may have left.
/// </para>
/// <para>
/// Why the latest one gets known: a change is committed only by a majority of the configuration before it. So among those who must answer
/// by an older configuration, one knows the change, unless only the presented replica did, and has lost it. Then the others, who are asked
/// at the same time, refuse it before it votes. If all others were replaced, the ring lists the places of those who came, and these are
/// asked too.
/// </para>
/// <para>
/// A replica that was alone would ask nobody, although its group may have grown since. So it needs a majority of the places where the ring
/// wants replicas. Newcomers count there: they say that the group has not grown yet. As long as its silo knows no ring, it takes part at
/// once. If it should not, it is refused as soon as the ring is known.
/// </para>
/// <para>
/// A replica without a vote does not count itself, unless it takes over the vote of a lost store at its place. Otherwise only voters count,
/// because newcomers have not heard enough. A voter may not know yet that it is one. It counts too, or a group of one that becomes three
/// could not go on after a restart.
/// </para>
/// </summary>
internal static class PresentationAnswers
{
    /// <summary>
    /// Judges the answers so far. Answers of foreign stores do not count. If too few others remain, this store is the foreign one.
    /// </summary>
    public static (PresentationOutcome Outcome, string Detail) Judge(
        KnownGroup group, IReadOnlyDictionary<ReplicaPlace, PresentationReply> answers)
    {
        if (answers.Values.FirstOrDefault(static a => a.Verdict is PresentationVerdict.RolledBack or PresentationVerdict.NotTheHome) is { } refusal)
        {
            return (PresentationOutcome.Refused, refusal.Detail);
        }

        var counts = group.Electorates.Select(electorate => Count(electorate, answers)).ToArray();
        if (counts.FirstOrDefault(static count => count.Outcome == PresentationOutcome.Refused) is { Detail: not null } refused)
        {
            return refused;
        }

        if (counts.FirstOrDefault(static count => count.Outcome == PresentationOutcome.Waiting) is { Detail: not null } waiting)
        {
            return waiting;
        }

        // Others may go on naming a leader that is gone. A leader that still leads is followed by voters too.
        var unheard = answers.Where(answer => group.NoticesLostLeader(answer.Value.MemberAt(answer.Key)))
            .Select(static answer => answer.Value.LeaderPlace).OfType<ReplicaPlace>().Where(group.IsOther)
            .Where(place => !(answers.TryGetValue(place, out var own) && own.Verdict == PresentationVerdict.Accepted));
        return unheard.Cast<ReplicaPlace?>().FirstOrDefault() is { } leader
            ? (PresentationOutcome.Waiting, $"the leader in datacenter {leader} has not answered yet")
            : (PresentationOutcome.Accepted, "");
    }

    private static (PresentationOutcome Outcome, string Detail) Count(
        Electorate electorate, IReadOnlyDictionary<ReplicaPlace, PresentationReply> answers)
    {
        // A member that takes a seat over may answer there and at its own address.
        var heard = answers.Where(answer => electorate.Includes(answer.Key, answer.Value)).ToLookup(
            static answer => answer.Value.MemberAt(answer.Key), static answer => answer.Value);
        var foreign = heard.Where(static member => member.All(static answer => answer.Verdict == PresentationVerdict.Foreign)).ToArray();
        if (electorate.Others - foreign.Length < electorate.Needed)
        {
            return (PresentationOutcome.Refused, $"this store belongs to another system: {foreign[0].First().Detail}");
        }

        var accepting = heard.Count(static member => member.Any(static answer => answer.Verdict == PresentationVerdict.Accepted));
        return accepting < electorate.Needed
            ? (
                PresentationOutcome.Waiting,
                $"{accepting} of {electorate.Others} other replicas have accepted this start; {electorate.Needed} are needed")
            : (PresentationOutcome.Accepted, "");
    }
}
