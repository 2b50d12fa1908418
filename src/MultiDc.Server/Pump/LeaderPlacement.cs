namespace MultiDc.Server.Pump;

/// <summary>
/// Moves the leadership to a preferred datacenter, and counts the leaders that are elsewhere. Only the pump's own turns use this class.
/// </summary>
internal sealed class LeaderPlacement(ReplicaPumpSetup setup, RaftNode node, MemberFitness members)
{
    // Such a replica may have caught up, but it would soon lose the leadership again.
    private readonly Predicate<ReplicaId> isSuspected = id =>
        setup.Suspicions is { } suspicions && setup.Members.DatacenterOf(id) is { } datacenter
        && (suspicions.KeepsLeaders || suspicions.IsSuspected(datacenter));

    private readonly Predicate<ReplicaId> isHealthy = id => members.Of(id) == Basics.Fitness.Healthy;

    private bool isMisplaced;

    private IReadOnlyList<DatacenterTag> Order => setup.PreferredLeaders?.Invoke() ?? setup.Options.PreferredLeaders;

    /// <summary>Tries once. A silent group wakes, so that it knows by the next time who is ready.</summary>
    public bool MoveTo(DatacenterId datacenter)
    {
        node.Wake();
        return Order.Count == 0 && !node.MoveToPreferredLeader([Basics.GroupMembers.TagOf(datacenter)], isSuspected, isHealthy).IsNone;
    }

    /// <summary>Call this at every tick.</summary>
    public void Tick()
    {
        if (node.Role != RaftRole.Leader)
        {
            Count(false);
            return;
        }

        var order = Order;
        if (order.Count > 0 && node.MoveToPreferredLeader(order, isSuspected, isHealthy) is { IsNone: false } target)
        {
            PumpLog.Moving(setup.Logger, setup.Sender.Address, setup.Members.PlaceOf(target));
        }

        Count(order.Count > 0 && !PreferredLeader.Choose(order, node.Configuration, node.Id, static _ => true).IsNone);
    }

    /// <summary>Call this after every round: a replica that leads no more is not misplaced.</summary>
    public void Follow()
    {
        if (isMisplaced && node.Role != RaftRole.Leader)
        {
            Count(false);
        }
    }

    public void Close() => Count(false);

    private void Count(bool isNow)
    {
        if (isNow != isMisplaced)
        {
            isMisplaced = isNow;
            setup.Metrics.LeadersMisplaced.Add(isNow ? 1 : -1);
        }
    }
}
