using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Replaces a leader that is silent or degraded, without waiting for an election timeout. Only the pump's own turns use this class.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaPumpSetup setup, RaftNode node, MemberFitness members)
{
    // Writes wait during an attempt to replace a degraded leader. It may keep failing, or a silo of release 0.5.0 may keep handing the
    // leadership back. So the number of election timeouts between attempts doubles.
    private const int FirstPauseTimeouts = 3;
    private const int LongestPauseTimeouts = 96;

    private int pauseTimeouts;
    private long ticksSinceAttempt;
    private int ticksUnderDegradedLeader;

    /// <summary>The number of ticks that bring nothing to do here.</summary>
    public int UneventfulTicks =>
        setup.Suspicions is not null && node.TicksUntilLeaderIsLate is { } ticks ? Math.Max(0, ticks - 1) : int.MaxValue;

    private long TimeoutsSinceAttempt => ticksSinceAttempt / setup.Node.ElectionTimeoutTicks;

    private bool MayAttempt => TimeoutsSinceAttempt >= pauseTimeouts;

    public void CountTicks(int ticks)
    {
        if (setup.Suspicions is not { } suspicions)
        {
            return;
        }

        var own = suspicions.Fitness;
        node.CampaignsLast = own != Fitness.Healthy;
        ticksSinceAttempt += ticks;
        if (node.Role != RaftRole.Leader)
        {
            WatchLeader(suspicions, ticks);
        }
        else if (own == Fitness.Degraded)
        {
            HandOver();
        }
        else if (!node.Configuration.Witnesses.IsEmpty)
        {
            LeaveOutDegradedFollowers();
        }
    }

    private void NoteAttempt()
    {
        var isRetry = TimeoutsSinceAttempt < 2 * LongestPauseTimeouts;
        pauseTimeouts = isRetry ? Math.Clamp(2 * pauseTimeouts, FirstPauseTimeouts, LongestPauseTimeouts) : FirstPauseTimeouts;
        ticksSinceAttempt = 0;
    }

    private void HandOver()
    {
        if (!MayAttempt || node.IsHandingOver)
        {
            return;
        }

        if (node.HandOverLeadership(id => members.Of(id) == Fitness.Healthy)
            || node.HandOverLeadership(id => members.Of(id) == Fitness.Doubtful))
        {
            NoteAttempt();
            PumpLog.LeavingDegradedSilo(setup.Logger, setup.Sender.Address);
        }
    }

    // With witnesses, a commit waits for every full replica that is present. A degraded one is treated like one that is down.
    private void LeaveOutDegradedFollowers()
    {
        foreach (var voter in node.Configuration.Voters)
        {
            if (members.Of(voter) == Fitness.Degraded)
            {
                node.ReportGone(voter);
            }
        }
    }

    private void WatchLeader(ISuspicions suspicions, int ticks)
    {
        if (setup.Members.DatacenterOf(node.Leader) is not { } datacenter)
        {
            ticksUnderDegradedLeader = 0;
            return;
        }

        var isLeaderDegraded = members.Of(node.Leader) == Fitness.Degraded && !suspicions.IsDegraded;
        ticksUnderDegradedLeader = isLeaderDegraded ? ticksUnderDegradedLeader + ticks : 0;
        if (node.TicksUntilLeaderIsLate == 0 && (isLeaderDegraded || suspicions.IsSuspected(datacenter)))
        {
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetLeader();
        }
        else if (ticksUnderDegradedLeader > setup.Node.ElectionTimeoutTicks && MayAttempt)
        {
            // The handover has failed.
            NoteAttempt();
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetSlowLeader();
        }
    }
}
