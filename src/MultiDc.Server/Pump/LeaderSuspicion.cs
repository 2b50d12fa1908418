using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Replaces a leader that is silent or degraded, without waiting for an election timeout. Only the pump's own turns use this class.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaPumpSetup setup, RaftNode node, MemberFitness members)
{
    // Writes wait during an attempt to replace a degraded leader, so a failed attempt is not repeated at once.
    private const int PauseTimeouts = 3;

    // An election timer runs for up to two timeouts, and the other followers may begin to ignore the leader up to two timeouts later.
    private const int IgnoredTimeouts = 4;

    private readonly LaggingFollowers lagging = new(node, members, setup.Node.ElectionTimeoutTicks);
    private readonly WitnessDelay witnessDelay = new(node, setup.Node);
    private Term ignoredTerm;
    private int ignoredTicksLeft;
    private int pauseTicksLeft;
    private Term watchedTerm;
    private int ticksUnderDegradedLeader;
    private int successorWaitsTicks;
    private bool wasLastLeader;

    // The leader's commit index when it last sent entries.
    private LogIndex? appendedCommit;

    /// <summary>The number of ticks that bring nothing to do here.</summary>
    public int UneventfulTicks =>
        setup.Suspicions is not null && node.TicksUntilLeaderIsLate is { } ticks ? Math.Max(0, ticks - 1) : int.MaxValue;

    private bool MayAttempt => pauseTicksLeft == 0;

    private bool HasOneSuccessor => node.Configuration.Voters.Count(voter => !node.Configuration.IsWitness(voter)) == 2;

    // A witness is sent uncommitted entries only while it stands in for a full voter, and then refuses to elect that voter. Leaving the
    // leader would stop both the writes and the catching up, so only a handover can help.
    private bool IsOnlySuccessorBehind =>
        HasOneSuccessor
        && (node.Configuration.IsWitness(node.Id) ? node.LastEntry.Index > appendedCommit : node.LastEntry.Index < appendedCommit);

    /// <summary>Call this for every message, before <see cref="Ignores"/>.</summary>
    public void Hear(RaftMessage message)
    {
        witnessDelay.Hear(message);
        if (message is PreVoteRequest request && node.Configuration.IsWitness(node.Id) && request.LastEntry.Index >= node.LastEntry.Index)
        {
            successorWaitsTicks = setup.Node.ElectionTimeoutTicks;
        }

        if (message is AppendRequest { Entries.IsEmpty: false } append && append.Term >= node.Term)
        {
            appendedCommit = append.Commit;
            if (ignoredTicksLeft > 0 && IsOnlySuccessorBehind)
            {
                ignoredTicksLeft = 0;
            }
        }
    }

    /// <summary>
    /// True if the message must be dropped. With leader leases, each answered heartbeat renews the follower's promise not to vote, so the
    /// only safe way to leave a slow leader is to stop listening until the promise has expired.
    /// </summary>
    public bool Ignores(RaftMessage message)
    {
        // A campaign would depose the leader, and the silo could stop before the election has ended.
        if (message is TimeoutNowRequest)
        {
            return setup.Suspicions is { Fitness: Fitness.Stopping };
        }

        return ignoredTicksLeft > 0 && message.Term == ignoredTerm && message is AppendRequest or HeartbeatRequest or QuiesceRequest;
    }

    /// <summary>Begins a handover before the replica stops. Returns false if it does not lead, or if no other replica can.</summary>
    public bool HandOverBeforeStop()
    {
        if (HandOverToFittest() || HandOverTo(Fitness.Degraded))
        {
            return true;
        }

        // Nobody has caught up. The next best replica may be stopping too, and writes would wait in vain until it has declined.
        return node.Configuration.Voters.All(id => members.Of(id) != Fitness.Stopping) && node.HandOverLeadership();
    }

    public void CountTicks(int ticks)
    {
        if (setup.Suspicions is not { } suspicions)
        {
            return;
        }

        var own = suspicions.Fitness;
        wasLastLeader = node.Leader.IsNone ? wasLastLeader : node.Leader == node.Id;

        // A leader that has lost its majority would probably lose it again.
        var hasSteppedDown = wasLastLeader && node.Leader.IsNone;
        node.CampaignsLast = own != Fitness.Healthy || hasSteppedDown;
        successorWaitsTicks = Math.Max(0, successorWaitsTicks - ticks);
        pauseTicksLeft = Math.Max(0, pauseTicksLeft - ticks);
        ignoredTicksLeft = Math.Max(0, ignoredTicksLeft - ticks);
        witnessDelay.CountTicks(ticks);
        lagging.CountTicks(ticks);
        if (node.Role != RaftRole.Leader)
        {
            WatchLeader(suspicions, ticks);
        }
        else if (own == Fitness.Degraded)
        {
            HandOver();
        }
        else if (own == Fitness.Stopping && !node.IsHandingOver)
        {
            // The first handover has failed, or this replica was elected after it.
            HandOverBeforeStop();
        }
    }

    private void NoteAttempt() => pauseTicksLeft = PauseTimeouts * setup.Node.ElectionTimeoutTicks;

    private void HandOver()
    {
        if (MayAttempt && !node.IsHandingOver && HandOverToFittest())
        {
            NoteAttempt();
            PumpLog.LeavingDegradedSilo(setup.Logger, setup.Sender.Address);
        }
    }

    private bool HandOverToFittest() => HandOverTo(Fitness.Healthy) || HandOverTo(Fitness.Doubtful);

    private bool HandOverTo(Fitness fitness) => node.HandOverLeadership(id => members.Of(id) == fitness);

    private void WatchLeader(ISuspicions suspicions, int ticks)
    {
        if (node.Term != watchedTerm)
        {
            watchedTerm = node.Term;
            ticksUnderDegradedLeader = 0;
        }

        // A leader behind a narrow link is often late, forgotten and heard again. That must not restart the count.
        if (setup.Members.DatacenterOf(node.Leader) is not { } datacenter)
        {
            return;
        }

        var mayJudgeLeader = suspicions.Fitness < Fitness.Degraded;
        var isLeaderDegraded = members.Of(node.Leader) >= Fitness.Degraded && mayJudgeLeader;
        ticksUnderDegradedLeader = isLeaderDegraded ? ticksUnderDegradedLeader + ticks : 0;

        // Beside a witness, nothing is committed while the other full voter misses the leader, so a doubt about the leader is enough.
        var isLeaderMissed = successorWaitsTicks > 0 && members.Of(node.Leader) != Fitness.Healthy && mayJudgeLeader;
        var isLeaderSlow =
            ticksUnderDegradedLeader > setup.Node.ElectionTimeoutTicks || suspicions.IsCongested(datacenter) || isLeaderMissed;
        if (node.TicksUntilLeaderIsLate == 0 && suspicions.IsSuspected(datacenter))
        {
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetLeader();
        }
        else if (isLeaderSlow && MayAttempt && !IsOnlySuccessorBehind)
        {
            // The handover has failed, or it would wait in the same queue as everything else.
            LeaveSlowLeader(datacenter);
        }
    }

    private void LeaveSlowLeader(DatacenterId datacenter)
    {
        NoteAttempt();
        PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
        if (setup.Node.Lease is not null)
        {
            ignoredTerm = node.Term;
            ignoredTicksLeft = IgnoredTimeouts * setup.Node.ElectionTimeoutTicks;
        }

        node.ForgetSlowLeader();
    }
}
