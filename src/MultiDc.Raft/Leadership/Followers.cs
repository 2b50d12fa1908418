namespace MultiDc.Raft;

/// <summary>
/// The other members as their leader sees them, and what a quorum of them and the leader has reached. The leader answers for itself here:
/// it is always present, and holds what is durable in its own log.
/// </summary>
internal sealed class Followers
{
    private readonly SortedList<ReplicaId, Progress> all = [];
    private readonly RaftLog log;
    private readonly RaftNodeOptions options;

    // Made once, because quorums are asked for at every message.
    private readonly Func<ReplicaId, bool> isPresent;
    private readonly Func<ReplicaId, bool> staysPresent;
    private readonly Func<ReplicaId, bool> isLeftOut;
    private readonly Func<ReplicaId, LogIndex> durableAt;
    private readonly Func<ReplicaId, ulong> confirmedRound;

    /// <summary>The followers of a leader whose log ends with the first entry of its term. That is the first entry they are sent.</summary>
    public Followers(RaftLog log, RaftNodeOptions options)
    {
        (this.log, this.options) = (log, options);
        (isPresent, staysPresent, isLeftOut, durableAt) = (voter => !IsAway(voter), StaysPresent, IsLeftOut, DurableAt);
        confirmedRound = voter => voter == options.Id ? ulong.MaxValue : all[voter].ConfirmedRound;
        IsNoVoter = id => !all.ContainsKey(id) || !log.Configuration.IsVoter(id);
        Follow(log.Configuration, log.Last.Index, options.AppendAheadAfterElection);
    }

    /// <summary>How many there are.</summary>
    public int Count => all.Count;

    /// <summary>Each follower by its id, in the order of the ids.</summary>
    public IReadOnlyDictionary<ReplicaId, Progress> ById => all;

    /// <summary>Whether an id is not that of a follower that votes.</summary>
    public Predicate<ReplicaId> IsNoVoter { get; }

    /// <summary>A follower, which must be one.</summary>
    public Progress this[ReplicaId id] => all[id];

    /// <summary>The follower with this id; null if it is none.</summary>
    public Progress? Find(ReplicaId id) => all.GetValueOrDefault(id);

    /// <summary>All, in the order of their ids.</summary>
    public Enumerator GetEnumerator() => new(all);

    /// <summary>Every other member becomes a follower, and nobody else stays one (§4.1).</summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="next">The first entry that a new follower is sent.</param>
    /// <param name="agree">True if new followers probably hold the log up to there.</param>
    public void Follow(GroupConfiguration configuration, LogIndex next, bool agree = false)
    {
        var members = configuration.Members;
        for (var i = all.Count - 1; i >= 0; i--)
        {
            if (!members.Contains(all.GetKeyAtIndex(i)))
            {
                all.RemoveAt(i);
            }
        }

        foreach (var member in members)
        {
            if (member != options.Id && !all.ContainsKey(member))
            {
                all.Add(member, new Progress(next, options, agree && !configuration.IsWitness(member)));
            }
        }
    }

    /// <summary>One unit of time has passed.</summary>
    public void Tick(int leaveOutAfterTimeouts)
    {
        foreach (var (_, follower) in this)
        {
            follower.Tick(leaveOutAfterTimeouts * options.ElectionTimeoutTicks);
        }
    }

    /// <summary>Whether a member has been silent for an election timeout.</summary>
    public bool IsAway(ReplicaId member) => member != options.Id && all[member].TicksSinceHeard >= options.ElectionTimeoutTicks;

    /// <summary>Whether a quorum was heard within an election timeout (check-quorum, §6.2).</summary>
    public bool IsQuorumPresent() => Quorum.Is(isPresent);

    /// <summary>Whether that will still be so at the next heartbeat, also if nobody says anything.</summary>
    public bool StaysQuorumPresent() => Quorum.Is(staysPresent);

    /// <summary>Up to where the log can be committed (§3.6).</summary>
    public LogIndex HeldByQuorum() => new CommitQuorum(log.Configuration).Reached(durableAt, isLeftOut);

    /// <summary>
    /// The last round of heartbeats that a quorum has answered, if <paramref name="round"/> is the last one that was sent.
    /// </summary>
    public ulong RoundConfirmedByQuorum(ulong round) => Math.Min(round, Quorum.ReachedByMajority(confirmedRound));

    /// <summary>
    /// Up to where a member is told of the log. A witness is told of an entry only when enough full voters hold it. If it knew more, and
    /// the leader were lost, it could refuse its vote to all that remain.
    /// </summary>
    public LogIndex LastEntryFor(ReplicaId member)
    {
        if (!log.Configuration.IsWitness(member))
        {
            return log.Last.Index;
        }

        var held = new CommitQuorum(log.Configuration).ReachedByFullVoters(durableAt, isLeftOut);
        return held < log.Last.Index ? held : log.Last.Index;
    }

    /// <summary>
    /// Whether a member, or this leader, was heard lately and knows the group by the configuration in force. It must really have answered,
    /// because no member counts as away for an election timeout after a term has begun or the group has woken.
    /// </summary>
    public bool IsHere(ReplicaId member) => member == options.Id || (Find(member) is { HasAnswered: true } && KnowsGroup(member));

    /// <summary>Whether a member holds nearly all of the log, or keeps up with it (§4.2.1).</summary>
    public bool IsCaughtUp(ReplicaId member) =>
        Find(member) is { State: ProgressState.Replicate } follower
        && KnowsGroup(member)
        && (follower.KeepsUp || follower.Match.Value + (ulong)options.CatchUpEntries >= log.Last.Index.Value);

    /// <summary>Whether all were heard lately and hold the whole log.</summary>
    public bool HaveWholeLog()
    {
        foreach (var (id, follower) in this)
        {
            if (follower.State != ProgressState.Replicate || follower.Match != log.Last.Index || IsAway(id))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether none is known to hold an entry after this index.</summary>
    public bool HoldNothingAfter(LogIndex index)
    {
        foreach (var (_, follower) in this)
        {
            if (follower.Match > index)
            {
                return false;
            }
        }

        return true;
    }

    public bool AnyAwaitsOffer()
    {
        foreach (var (_, follower) in this)
        {
            if (follower.AwaitsOffer)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether all have been told that the log is committed up to this index.</summary>
    public bool KnowCommit(LogIndex commit)
    {
        foreach (var (_, follower) in this)
        {
            if (follower.CommitTold < commit)
            {
                return false;
            }
        }

        return true;
    }

    private JointQuorum Quorum => new(log.Configuration);

    private bool KnowsGroup(ReplicaId member) => all[member].HasAccepted && !IsAway(member) && all[member].Match >= log.ConfigurationIndex;

    private bool StaysPresent(ReplicaId voter) =>
        voter == options.Id || all[voter].TicksSinceHeard + options.HeartbeatTicks < options.ElectionTimeoutTicks;

    private bool IsLeftOut(ReplicaId voter) => voter != options.Id && all[voter].IsLeftOut;

    private LogIndex DurableAt(ReplicaId voter) => voter == options.Id ? log.Durable : all[voter].Match;

    /// <summary>Goes through the followers without allocating anything.</summary>
    internal struct Enumerator(SortedList<ReplicaId, Progress> all)
    {
        private int index = -1;

        public readonly (ReplicaId Id, Progress Progress) Current => (all.GetKeyAtIndex(index), all.GetValueAtIndex(index));

        public bool MoveNext() => ++index < all.Count;
    }
}
