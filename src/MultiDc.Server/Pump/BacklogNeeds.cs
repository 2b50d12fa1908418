using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Finds out which part of the log other members still need. A leader knows it, and tells its followers in each frame. A new leader
/// believes its predecessor about the members that it has not heard. A mistake here costs disk space or a snapshot, never an entry.
/// </summary>
internal sealed class BacklogNeeds
{
    private static readonly LogIndex Nothing = new(ulong.MaxValue);

    private readonly Lock gate = new();
    private readonly RaftNode node;
    private readonly Refills refills;
    private readonly BacklogNotice notice;
    private GroupConfiguration? configuration;
    private ReplicaId[] others = [];
    private Term ledTerm;
    private Word inherited;

    // These three are guarded by the gate.
    private Word told;
    private ReplicaId leader;
    private bool leaderKeepsNone;

    public BacklogNeeds(RaftNode node, Refills refills, BacklogNotice notice, LogIndex start)
    {
        (this.node, this.refills, this.notice) = (node, refills, notice);

        // After a restart everything stays, until a leader knows better.
        told = new(start, Nothing, ReplicaId.None);
        notice.NeededFrom = 1;
    }

    /// <summary>Some member needs the log after this index.</summary>
    public LogIndex After { get; private set; }

    /// <summary>A member that is present, or is being refilled, needs the log after this index.</summary>
    public LogIndex UrgentAfter { get; private set; }

    /// <summary>The other members, without witnesses.</summary>
    public ReadOnlySpan<ReplicaId> Others
    {
        get
        {
            if (!ReferenceEquals(configuration, node.Configuration))
            {
                configuration = node.Configuration;
                others = [.. configuration.Members.Where(id => id != node.Id && !node.Configuration.IsWitness(id))];
            }

            return others;
        }
    }

    /// <summary>Takes what a frame says. Any thread may call it.</summary>
    public void Hear(ReplicaId from, ReplicaFrame frame)
    {
        lock (gate)
        {
            leaderKeepsNone = from == leader ? frame.NeededFrom == 0 : leaderKeepsNone;
            if (frame is { NeededFrom: > 0, UrgentOffset: > 0 } && (from == leader || frame.NeededFrom > told.After.Value))
            {
                var after = frame.NeededFrom - 1;
                Note(new(new(after), new(unchecked(after + frame.UrgentOffset - 1)), new(frame.Unserved)));
            }
        }
    }

    /// <summary>Computes the needs anew.</summary>
    /// <param name="start">The log begins after this index. It cannot serve members that need more, so they do not count.</param>
    public void Follow(LogIndex start)
    {
        (After, UrgentAfter) = (Nothing, Nothing);
        Add(refills.IsEmpty ? null : refills.KeptAfter, start, isUrgent: true);
        lock (gate)
        {
            leader = node.Leader;
            if (leaderKeepsNone)
            {
                // It never says when a backlog may go. If this replica succeeds it, any entry that is left may be needed.
                told = new(start, Nothing, ReplicaId.None);
            }

            if (node.Role == RaftRole.Leader)
            {
                Lead(start);
                return;
            }

            (notice.NeededFrom, notice.UrgentOffset, notice.Unserved) = (1, 0, 0);
            if (!leaderKeepsNone && !node.Configuration.IsWitness(node.Id))
            {
                Add(told.After, start, isUrgent: false);
                Add(told.UrgentAfter, start, isUrgent: true);
            }
        }
    }

    private void Lead(LogIndex start)
    {
        if (ledTerm != node.Term)
        {
            (ledTerm, inherited, leaderKeepsNone) = (node.Term, told, false);
        }

        // A snapshot may begin here at any time.
        Add(node.Applied, LogIndex.Zero, isUrgent: true);
        var unserved = ReplicaId.None;
        foreach (var id in Others)
        {
            var isRefilled = refills.KeptAfterFor(id) is not null;
            var isServed = isRefilled;
            if (node.MatchOf(id) is { } match)
            {
                isServed |= Add(match, start, node.Hears(id));
            }
            else if (id != inherited.Unserved)
            {
                isServed |= Add(inherited.After, start, isUrgent: false);
                isServed |= node.Hears(id) && Add(inherited.UrgentAfter, start, isUrgent: !isRefilled);
            }

            unserved = isServed ? unserved : id;
        }

        Note(new(After, UrgentAfter, unserved));
        (notice.NeededFrom, notice.UrgentOffset, notice.Unserved) = (After.Value + 1, UrgentAfter.Value - After.Value + 1, unserved.Value);
    }

    // Members only gain. A late frame must not look like a member that the backlog cannot serve.
    private void Note(Word word) => told = new(Max(told.After, word.After), Max(told.After, word.UrgentAfter), word.Unserved);

    private bool Add(LogIndex? need, LogIndex start, bool isUrgent)
    {
        if (need is not { } after || after < start)
        {
            return false;
        }

        After = after < After ? after : After;
        UrgentAfter = isUrgent && after < UrgentAfter ? after : UrgentAfter;
        return true;
    }

    private static LogIndex Max(LogIndex left, LogIndex right) => left > right ? left : right;

    /// <summary>What a leader has said.</summary>
    private readonly record struct Word(LogIndex After, LogIndex UrgentAfter, ReplicaId Unserved);
}
