namespace MultiDc.Server.Pump;

/// <summary>
/// Acts on the silo's suspicions, so that a shard need not wait for its election timeout. Only the pump's own turns use this class.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaPumpSetup setup, RaftNode node)
{
    // If the load makes a datacenter limp, the next leader's limps too. So leaders must not be chased around.
    private static readonly TimeSpan BetweenLimps = TimeSpan.FromSeconds(10);

    private long? limpHandledAt;
    private long handledLimp;
    private long handledOwnLimp;

    /// <summary>The number of ticks that bring nothing to do here.</summary>
    public int UneventfulTicks =>
        setup.Suspicions is not null && node.TicksUntilLeaderIsLate is { } ticks ? Math.Max(0, ticks - 1) : int.MaxValue;

    private bool MayHandleLimp => limpHandledAt is not { } at || setup.Time.GetElapsedTime(at) >= BetweenLimps;

    /// <summary>Call this at every tick.</summary>
    public void Tick()
    {
        // Under strain, pings are late because they wait behind writes. Another leader would be no quicker.
        if (setup.Suspicions is not { } suspicions || setup.Load?.IsStrained == true)
        {
            return;
        }

        if (node.Role == RaftRole.Leader)
        {
            HandOverIfLimping(suspicions.OwnLimp);
            return;
        }

        // A replica that is elected during a limp stays. Otherwise leaders would go round and round while all links are slow.
        handledOwnLimp = suspicions.OwnLimp;
        if (setup.Members.DatacenterOf(node.Leader) is not { } datacenter)
        {
            return;
        }

        if (suspicions.LimpOf(datacenter) is not 0 and var limp && limp != handledLimp && MayHandleLimp)
        {
            // Once only: if the other followers disagree, this one must not stay without a leader.
            (handledLimp, limpHandledAt) = (limp, setup.Time.GetTimestamp());
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetSlowLeader();
        }
        else if (node.TicksUntilLeaderIsLate == 0 && suspicions.IsSuspected(datacenter))
        {
            PumpLog.Suspected(setup.Logger, setup.Sender.Address, datacenter);
            node.ForgetLeader();
        }
    }

    private void HandOverIfLimping(long limp)
    {
        if (limp == 0 || limp == handledOwnLimp)
        {
            return;
        }

        var places = node.Configuration.Datacenters;
        if (places.TryGetValue(node.Id, out var own) && !node.MoveToPreferredLeader([.. places.Values.Where(other => other != own)]).IsNone)
        {
            PumpLog.Limping(setup.Logger, setup.Sender.Address);
        }
    }
}
