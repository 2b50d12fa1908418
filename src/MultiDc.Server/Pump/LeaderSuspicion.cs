using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Replaces a leader that is silent or degraded, without waiting for an election timeout. Only the pump's own turns use this class.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaPumpSetup setup, RaftNode node, MemberFitness members)
{
    // Writes wait during a handover, so a failed one is not retried at once.
    private const int TimeoutsBetweenHandovers = 3;

    private int ticksUntilHandover;
    private int ticksUnderDegradedLeader;
    private Term? deposedIn;

    /// <summary>The number of ticks that bring nothing to do here.</summary>
    public int UneventfulTicks =>
        setup.Suspicions is not null && node.TicksUntilLeaderIsLate is { } ticks ? Math.Max(0, ticks - 1) : int.MaxValue;

    public void CountTicks(int ticks)
    {
        if (setup.Suspicions is not { } suspicions)
        {
            return;
        }

        var own = suspicions.Fitness;
        node.CampaignsLast = own != Fitness.Healthy;
        ticksUntilHandover = Math.Max(0, ticksUntilHandover - ticks);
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

    private void HandOver()
    {
        if (ticksUntilHandover > 0 || node.IsHandingOver)
        {
            return;
        }

        if (node.HandOverLeadership(id => members.Of(id) == Fitness.Healthy)
            || node.HandOverLeadership(id => members.Of(id) == Fitness.Doubtful))
        {
            ticksUntilHandover = TimeoutsBetweenHandovers * setup.Node.ElectionTimeoutTicks;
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
            return;
        }

        var isLeaderDegraded = members.Of(node.Leader) == Fitness.Degraded && !suspicions.IsDegraded;
        ticksUnderDegradedLeader = isLeaderDegraded ? ticksUnderDegradedLeader + ticks : 0;
        if (node.TicksUntilLeaderIsLate == 0 && (isLeaderDegraded || suspicions.IsSuspected(datacenter)))
        {
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetLeader();
        }
        else if (ticksUnderDegradedLeader > setup.Node.ElectionTimeoutTicks && deposedIn != node.Term)
        {
            // The handover has failed. Try once per term, because nobody else may be able to lead.
            deposedIn = node.Term;
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetSlowLeader();
        }
    }
}
