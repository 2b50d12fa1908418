namespace MultiDc.Raft;

/// <summary>How a replica stands for election (§3.4), after it has asked for pre-votes (§9.6), and how it becomes a follower.</summary>
internal sealed partial class RaftNode
{
    private const ulong MaxTimerDoublings = 4;

    private readonly SortedDictionary<ReplicaId, bool> preVotes = [];

    // The votes of this term. A candidate that has waited too long asks for pre-votes again, and keeps them meanwhile. A vote is sent
    // when it is durable, which may take longer than the candidate waits, and it still counts.
    private readonly SortedDictionary<ReplicaId, bool> votes = [];
    private int ticksSinceReset;
    private int campaignAfterTicks;
    private Term termOfLastLeader;

    /// <summary>True if this replica waits one more election timeout before it campaigns, so that it leads only if no other can.</summary>
    public bool CampaignsLast { get; set; }

    private void TickElection()
    {
        ticksSinceReset++;
        GrantPreVoteHeldBack();
        if (AwaitsOwnVote || HoldsVoteBack(leadershipTransfer: false))
        {
            // A replica that holds its vote back does not vote for itself either.
            return;
        }

        if (IsOnlyVoter && MayStand && Leader.IsNone)
        {
            Campaign(leadershipTransfer: false);
        }
        else if (IsTimeToStand && MayStand)
        {
            PreCampaign();
        }
    }

    private bool IsTimeToStand => ticksSinceReset >= campaignAfterTicks + (CampaignsLast ? options.ElectionTimeoutTicks : 0);

    /// <summary>Asks whether an election could be won, without raising the term (§9.6).</summary>
    private void PreCampaign()
    {
        if (!Leader.IsNone)
        {
            missedLeader.Miss(Leader);
        }

        Role = RaftRole.PreCandidate;
        StartVoting();
        preVotes[Id] = true;
        SendToOthers(to => new PreVoteRequest(Id, to, Term.Next(), log.Last));
        DecideElection();
    }

    private void Campaign(bool leadershipTransfer)
    {
        Invariant.Require(Role != RaftRole.Leader && MayStand, "who may not vote may not stand, nor may a witness");
        Invariant.Require(!HoldsVoteBack(leadershipTransfer), "who holds its vote back does not vote for itself either (§6.4.1)");
        Role = RaftRole.Candidate;
        Term = Term.Next();
        votedFor = Id;
        StartVoting();
        votes.Clear();
        SendToOthers(to => new VoteRequest(Id, to, Term, log.Last, leadershipTransfer));
    }

    /// <summary>A candidate's own vote counts like any other: when it is durable (§3.4).</summary>
    private bool AwaitsOwnVote => Role == RaftRole.Candidate && !votes.ContainsKey(Id);

    private void CountOwnVote()
    {
        if (AwaitsOwnVote && (hardStateHandedOut.Term, hardStateHandedOut.VotedFor) == (Term, Id))
        {
            votes[Id] = true;
            DecideElection();
        }
    }

    private bool MayStand => MayVote && !Configuration.IsWitness(Id) && (Configuration.IsVoter(Id) || IsVoterUntilCommitted);

    /// <summary>
    /// A configuration that is not committed removes this replica. Its log may be the only one that can win an election, so it still
    /// stands, without counting itself (§4.2.2, figure 4.6). It leads until C_new is committed.
    /// </summary>
    private bool IsVoterUntilCommitted =>
        log.ConfigurationIndex > Commit
        && log.ConfigurationAt(new LogIndex(log.ConfigurationIndex.Value - 1)) is var before
        && before.IsVoter(Id)
        && !before.IsWitness(Id);

    private void StartVoting()
    {
        Leader = ReplicaId.None;
        preVoteHeldBack = null;
        preVotes.Clear();

        // It has waited for a leader already, so its next try must not cost another full timeout.
        ResetElectionTimer(options.ElectionTimeoutTicks / 2, options.ElectionTimeoutTicks);
    }

    private void DecideElection()
    {
        switch (Quorum.Votes(Role == RaftRole.PreCandidate ? preVotes : votes))
        {
            case VoteResult.Won when Role == RaftRole.PreCandidate && !MayStand:
                // A configuration that came since it asked may have made it a learner or a witness.
                BecomeFollower(Term, ReplicaId.None);
                break;
            case VoteResult.Won when Role == RaftRole.PreCandidate:
                Campaign(leadershipTransfer: false);
                break;
            case VoteResult.Won:
                Hit(RaftProbe.ElectionWon);
                BecomeLeader();
                break;
            case VoteResult.Lost:
                Hit(RaftProbe.ElectionLost);
                BecomeFollower(Term, ReplicaId.None);
                break;
        }
    }

    private void CountPreVote(PreVoteResponse response)
    {
        // A grant names the term that was asked about, so a grant for an earlier campaign does not count.
        if (Role == RaftRole.PreCandidate && (!response.Granted || response.Term == Term.Next()))
        {
            preVotes[response.From] = response.Granted;
            DecideElection();
        }
        else if (Role == RaftRole.PreCandidate)
        {
            Hit(RaftProbe.PreVoteOfEarlierCampaignIgnored);
        }
    }

    private void CountVote(VoteResponse response)
    {
        if (Role == RaftRole.Candidate)
        {
            votes[response.From] = response.Granted;
            DecideElection();
        }
        else if (Role == RaftRole.PreCandidate && votes.ContainsKey(Id))
        {
            votes[response.From] = response.Granted;
            if (Quorum.Votes(votes) == VoteResult.Won)
            {
                Hit(RaftProbe.ElectionWonLate);
                BecomeLeader();
            }
        }
    }

    private void ForgetVotes()
    {
        preVotes.Clear();
        votes.Clear();
    }

    /// <summary>A request that only the leader of this term sends.</summary>
    private void AcceptLeader(RaftMessage request)
    {
        var from = request.From;
        Invariant.Require(Role != RaftRole.Leader && (Leader.IsNone || Leader == from), "at most one leader per term (§3.4)");
        if (missedLeader.IsLateWord(request))
        {
            Hit(RaftProbe.LateWordOfForgottenLeader);
            return;
        }

        ticksSinceLeaderHeard = 0;
        termOfLastLeader = Term;
        missedLeader.Forget();
        preVoteHeldBack = null;
        BecomeFollower(Term, from);
    }

    private void BecomeFollower(Term term, ReplicaId leader)
    {
        Invariant.Require(term >= Term, "terms never fall (§3.3)");
        if (term > Term)
        {
            if (Role == RaftRole.Leader)
            {
                Hit(RaftProbe.LeaderDeposedByTerm);
            }

            Term = term;
            votedFor = ReplicaId.None;
        }

        var was = Role;
        if (was is RaftRole.PreCandidate or RaftRole.Candidate && !leader.IsNone)
        {
            Hit(RaftProbe.CandidateMetLeader);
        }

        Role = RaftRole.Follower;
        Leader = leader;
        ForgetVotes();
        if (was == RaftRole.Leader)
        {
            EndLeadership();
        }

        if (was == RaftRole.Leader || !leader.IsNone)
        {
            ResetElectionTimer();
        }
        else if (was != RaftRole.Follower)
        {
            // The election is lost or split: soon again, but not all at once.
            ResetElectionTimer(1, (options.ElectionTimeoutTicks / 2) + 1);
        }

        // A follower that only learns of a newer term does not restart its timer. A leader restarts it, or a candidate that gets its vote.
    }

    private void ResetElectionTimer() => ResetElectionTimer(options.ElectionTimeoutTicks, 2 * options.ElectionTimeoutTicks);

    private void ResetElectionTimer(int minTicks, int maxTicksExclusive)
    {
        ticksSinceReset = 0;
        campaignAfterTicks = random.Next(minTicks, maxTicksExclusive);
        if (options.BackOffElections && Term > termOfLastLeader)
        {
            campaignAfterTicks <<= (int)Math.Min(Term.Value - termOfLastLeader.Value - 1, MaxTimerDoublings);
        }
    }

    private void SendToOthers(Func<ReplicaId, RaftMessage> message)
    {
        foreach (var voter in Configuration.Members)
        {
            if (voter != Id && Configuration.IsVoter(voter))
            {
                Send(message(voter));
            }
        }
    }
}
