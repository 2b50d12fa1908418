namespace MultiDc.Raft;

/// <summary>
/// One replica of one Raft group: the algorithm of Ongaro's dissertation as a deterministic, single-threaded object. Inputs are
/// <see cref="Tick"/>, <see cref="Step"/>, <see cref="Propose"/>, <see cref="ReadIndex"/>; the output is a <see cref="Ready"/>; after the
/// host has carried it out it calls <see cref="Advance"/>. The same inputs with the same random numbers give the same outputs.
/// </summary>
internal sealed partial class RaftNode
{
    private readonly RaftNodeOptions options;
    private readonly IRandomSource random;
    private readonly RaftLog log;
    private readonly List<RaftMessage> outbox = [];

    /// <summary>Starts a replica from what was durable.</summary>
    /// <exception cref="ArgumentException">The options contradict each other.</exception>
    /// <exception cref="RaftInvariantException">The recovery contradicts itself: the store must be examined.</exception>
    public RaftNode(RaftNodeOptions options, RaftRecovery recovery, IRandomSource random)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(recovery);
        ArgumentNullException.ThrowIfNull(random);
        options.Validate();
        this.options = options;
        this.random = random;
        log = new RaftLog(recovery.Snapshot, recovery.Entries);

        var (snapshot, applied) = (recovery.Snapshot.LastIncluded.Index, recovery.Applied);
        Invariant.Require(recovery.HardState.Term >= log.Last.Term, "the term is durable before or with entries of it (§3.4)");
        Invariant.Require(recovery.HardState.Commit <= log.Last.Index, "what was committed here is still here");
        Invariant.Require(snapshot <= applied && applied <= log.Last.Index, "what was applied is in the snapshot or the log");
        Term = recovery.HardState.Term;
        termOfLastLeader = Term;
        votedFor = recovery.HardState.VotedFor;
        Commit = recovery.HardState.Commit > applied ? recovery.HardState.Commit : applied;
        Applied = appliedHandedOut = applied;
        hardStateHandedOut = recovery.HardState;

        // A replica that ran before may have heard a leader right before it stopped, and so made a promise that it does not remember.
        var isNew = Term == Term.Zero;
        noVoteTicksLeft = isNew || IsOnlyVoter ? 0 : options.ElectionTimeoutTicks;
        ticksSinceLeaderHeard = options.ElectionTimeoutTicks;
        ResetElectionTimer();
    }

    /// <summary>This replica.</summary>
    public ReplicaId Id => options.Id;

    /// <summary>Its part now.</summary>
    public RaftRole Role { get; private set; } = RaftRole.Follower;

    /// <summary>Its term.</summary>
    public Term Term { get; private set; }

    /// <summary>The leader it knows in this term; <see cref="ReplicaId.None"/> when unknown.</summary>
    public ReplicaId Leader { get; private set; }

    /// <summary>
    /// Whether it has not heard its leader for so long that it would stand for election if it were allowed to. A learner and a witness
    /// never stand, so they go on naming a leader that is gone. So does a voter that does not know yet that it is one.
    /// </summary>
    public bool IsLeaderSilent => Role == RaftRole.Follower && !Leader.IsNone && IsTimeToStand && !HoldsVoteBack(leadershipTransfer: false);

    /// <summary>The commit index.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The index up to which entries were handed out for applying and <see cref="Advance"/>d.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The last entry of the log, durable or not.</summary>
    public EntryId LastEntry => log.Last;

    /// <summary>The term of the entry at the index; null when it is compacted away or not there yet.</summary>
    public Term? TermAt(LogIndex index) => log.TermAt(index);

    /// <summary>The id up to which the log was compacted away.</summary>
    public EntryId CompactedTo => log.CompactedTo;

    /// <summary>The bytes of entries held in memory, which are all entries since <see cref="CompactedTo"/>.</summary>
    public long RetainedBytes => log.RetainedBytes;

    /// <summary>The configuration in force: the latest in the log, committed or not (§4.1).</summary>
    public GroupConfiguration Configuration => log.Configuration;

    /// <summary>Whether the configuration is known to be committed.</summary>
    public bool IsConfigurationCommitted => log.ConfigurationIndex <= Commit;

    /// <summary>One unit of time has passed. Does nothing at all while <see cref="IsQuiesced"/>.</summary>
    public void Tick()
    {
        if (IsQuiesced)
        {
            return;
        }

        noVoteTicksLeft = Math.Max(0, noVoteTicksLeft - 1);
        missedLeader.Tick();
        followerReads?.Tick(readsLost);
        ticksSinceLeaderHeard = Math.Min(ticksSinceLeaderHeard + 1, options.ElectionTimeoutTicks);
        if (leadership is { } leading)
        {
            TickLeader(leading);
        }
        else
        {
            TickElection();
        }
    }

    /// <summary>
    /// Takes a message. Requests of non-members are answered too, since the sender may know a configuration that is not here yet (§4.1).
    /// Answers of non-members are ignored, and so are messages for another replica.
    /// </summary>
    public void Step(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (message.To != Id || message.From == Id || (IsAnswer(message) && !Configuration.Contains(message.From)))
        {
            return;
        }

        missedLeader.Hear(message);
        if (IsQuiesced && !KeepsQuiesced(message))
        {
            LeaveQuiescence();
        }

        switch (message)
        {
            case PreVoteRequest request:
                AnswerPreVote(request);
                return;
            case PreVoteResponse { Granted: true } response:
                CountPreVote(response);
                return;
            case var _ when message.Term < Term:
                AnswerStale(message);
                return;
            case var _ when missedLeader.IsSlowAppend(message):
                return;
            case VoteRequest request when request.Term > Term && HoldsVoteBack(request.LeadershipTransfer):
                // Its term is not taken either, or a replica that was cut off would depose a working leader (§4.2.3).
                Hit(noVoteTicksLeft > 0 ? RaftProbe.VoteHeldBackAfterRestart : RaftProbe.VoteHeldBackForStickiness);
                return;
            case var _ when message.Term > Term:
                if (message is VoteRequest { LeadershipTransfer: true } && HoldsVoteBack(leadershipTransfer: false))
                {
                    Hit(RaftProbe.TransferPassedStickiness);
                }

                BecomeFollower(message.Term, ReplicaId.None);
                break;
        }

        switch (message)
        {
            case PreVoteResponse response:
                CountPreVote(response);
                break;
            case VoteRequest request:
                AnswerVote(request);
                break;
            case VoteResponse response:
                CountVote(response);
                break;
            case AppendRequest request:
                AcceptLeader(request);
                AnswerAppend(request);
                break;
            case HeartbeatRequest request:
                AcceptLeader(request);
                AnswerHeartbeat(request);
                break;
            case SnapshotRequest request:
                AcceptLeader(request);
                AnswerSnapshot(request);
                break;
            case QuiesceRequest request:
                AcceptLeader(request);
                AnswerQuiesce(request);
                break;
            case TimeoutNowRequest request:
                AcceptLeader(request);
                CampaignForTransfer();
                break;
            case ReadIndexRequest request:
                AnswerReadIndex(request);
                break;
            case ReadIndexResponse response:
                followerReads?.Take(response, readsLost);
                break;
            case CommitOffer offer:
                TakeOffer(offer);
                break;
            default:
                StepLeader(message);
                break;
        }
    }

    private static bool IsAnswer(RaftMessage message) =>
        message is PreVoteResponse or VoteResponse
            or AppendAccepted or AppendRejected or HeartbeatResponse
            or QuiesceResponse or WakeRequest;

    private bool IsOnlyVoter => !Configuration.IsJoint && Configuration.Voters is [var only] && only == Id;

    private JointQuorum Quorum => new(Configuration);

    /// <summary>
    /// Answers a message of an earlier term, so that its sender learns the greater one. A leader then steps down. Without the answer
    /// it could go on leading the other replicas, and this one would never follow it. Round 0 confirms no read, even if the receiver leads
    /// the greater term when the answer arrives.
    /// </summary>
    private void AnswerStale(RaftMessage message)
    {
        switch (message)
        {
            case VoteRequest:
                Hit(RaftProbe.StaleTermAnswered);
                Send(new VoteResponse(Id, message.From, Term, Granted: false));
                break;
            case AppendRequest or HeartbeatRequest or SnapshotRequest or QuiesceRequest:
                Hit(RaftProbe.StaleTermAnswered);
                Send(new HeartbeatResponse(Id, message.From, Term, Round: 0));
                break;
        }
    }

    /// <summary>Queues a message for a <see cref="Ready"/>, which tells the host whether it must wait for a write.</summary>
    private void Send(RaftMessage message) => outbox.Add(message);

    private void Hit(RaftProbe probe) => options.Probes?.Hit(probe);

    private static LogIndex Min(LogIndex left, LogIndex right) => left < right ? left : right;

    private static LogIndex Max(LogIndex left, LogIndex right) => left > right ? left : right;
}
