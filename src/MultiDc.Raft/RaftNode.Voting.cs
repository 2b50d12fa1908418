namespace MultiDc.Raft;

/// <summary>How a replica answers candidates (§3.4), and when it votes for nobody (§4.2.3).</summary>
internal sealed partial class RaftNode
{
    private ReplicaId votedFor;
    private int ticksSinceLeaderHeard;

    // The number of ticks after a restart in which this replica neither votes nor stands for election: it may have made promises right
    // before.
    private int noVoteTicksLeft;

    // It was refused only because votes were held back. It is granted as soon as they are not, unless a leader is heard before.
    private PreVoteRequest? preVoteHeldBack;

    /// <summary>
    /// Whether this replica votes at all. It need not know that it is a voter: a learner may have been promoted without knowing it yet
    /// (§4.1). But a replica that knows no configuration may be an old member that lost its disk, and with it the memory of its votes.
    /// </summary>
    private bool MayVote => noVoteTicksLeft == 0 && !Configuration.Voters.IsEmpty;

    /// <summary>
    /// Whether this replica votes for nobody now. It has heard a leader within the least election timeout (§4.2.3), or may have done so
    /// before a restart. The first rule has one exception: an election that the leader itself has asked for. A greater term changes
    /// nothing, because leases rest on this (§6.4.1).
    /// </summary>
    private bool HoldsVoteBack(bool leadershipTransfer)
    {
        var hearsLeader = Role == RaftRole.Leader || ticksSinceLeaderHeard < options.ElectionTimeoutTicks;
        return noVoteTicksLeft > 0 || (hearsLeader && !leadershipTransfer);
    }

    private void AnswerPreVote(PreVoteRequest request)
    {
        var isWorthy = request.Term > Term && !Configuration.Voters.IsEmpty && request.LastEntry.IsAtLeastAsUpToDateAs(log.Last);
        var granted = isWorthy && !HoldsVoteBack(leadershipTransfer: false);
        Send(new PreVoteResponse(Id, request.From, granted ? request.Term : Term, granted));
        preVoteHeldBack = isWorthy && !granted && Role != RaftRole.Leader ? request : null;
        if (granted)
        {
            missedLeader.AwaitVoteRequest(options.ElectionTimeoutTicks / 2);
        }
        else if (request.Term > Term)
        {
            Hit(Configuration.Voters.IsEmpty ? RaftProbe.VoteRefusedWithoutConfiguration
                : noVoteTicksLeft > 0 ? RaftProbe.PreVoteRefusedAfterRestart
                : HoldsVoteBack(leadershipTransfer: false) ? RaftProbe.PreVoteRefusedForStickiness
                : RaftProbe.PreVoteRefusedForLog);
        }

        // Two replicas that ask each other would both campaign and split the vote. That is most likely right after a leader died. So one
        // steps back. If the other cannot win, this one tries again after the usual pause.
        if (granted && Role == RaftRole.PreCandidate && (request.LastEntry != log.Last || request.From.CompareTo(Id) > 0))
        {
            Hit(RaftProbe.PreVoteTieYielded);
            Role = RaftRole.Follower;
            ForgetVotes();
        }
    }

    /// <summary>
    /// The first replica to miss a leader asks for pre-votes while the others still hold theirs back. It would ask again only after half
    /// an election timeout or more. If the others are witnesses, nobody else asks meanwhile. So a pre-vote that was held back is granted
    /// later.
    /// </summary>
    private void GrantPreVoteHeldBack()
    {
        if (preVoteHeldBack is { } request && !HoldsVoteBack(leadershipTransfer: false))
        {
            Hit(RaftProbe.PreVoteGrantedLate);
            AnswerPreVote(request);
        }
    }

    private void AnswerVote(VoteRequest request)
    {
        var isFree = votedFor == request.From || (votedFor.IsNone && Leader.IsNone);
        var granted = isFree && MayVote && !HoldsVoteBack(request.LeadershipTransfer) && request.LastEntry.IsAtLeastAsUpToDateAs(log.Last);
        ProbeVote(request, isFree, granted);
        if (granted && votedFor.IsNone)
        {
            // It has voted for another replica, and no longer asks for itself.
            Role = RaftRole.Follower;
            ForgetVotes();
            votedFor = request.From;
            ResetElectionTimer();
        }

        Send(new VoteResponse(Id, request.From, Term, granted));
    }

    private void ProbeVote(VoteRequest request, bool isFree, bool granted)
    {
        if (!granted)
        {
            Hit(Configuration.Voters.IsEmpty ? RaftProbe.VoteRefusedWithoutConfiguration
                : !isFree ? RaftProbe.VoteRefusedAsGiven
                : noVoteTicksLeft > 0 ? RaftProbe.VoteHeldBackAfterRestart
                : HoldsVoteBack(request.LeadershipTransfer) ? RaftProbe.VoteHeldBackForStickiness
                : RaftProbe.VoteRefusedForLog);
        }
        else if (!votedFor.IsNone)
        {
            Hit(RaftProbe.VoteRepeated);
        }
    }
}
