namespace MultiDc.Raft;

/// <summary>Handing over the leadership (§3.10): the target first gets the whole log, and is then told to campaign at once.</summary>
internal sealed partial class RaftNode
{
    /// <summary>True while this replica leads, but refuses proposals because it hands the leadership over.</summary>
    public bool IsHandingOver => leadership is { Transfer.IsUnderWay: true };

    /// <summary>
    /// Hands the leadership to a full voter (§3.10). The transfer is given up after one election timeout. Returns false if this replica
    /// does not lead, or the target may not.
    /// </summary>
    public bool TransferLeadership(ReplicaId to)
    {
        Wake();
        if (leadership is not { } leading || !Configuration.IsVoter(to) || Configuration.IsWitness(to))
        {
            return false;
        }

        if (to != Id && to != leading.Transfer.Target)
        {
            leading.Transfer.Begin(to);
            HandOverWhenCaughtUp(leading);
        }

        return true;
    }

    /// <summary>
    /// Hands the leadership to the replica that can take over soonest. This is for a leader that is about to stop, so that its group need
    /// not miss it first. Returns false if this replica does not lead, or there is nobody.
    /// </summary>
    public bool HandOverLeadership() =>
        leadership is { } leading && FindSuccessor(leading) is { IsNone: false } successor && TransferLeadership(successor);

    /// <summary>The same, for a leader that can stay. It considers only replicas that have caught up and that the host accepts.</summary>
    /// <param name="isEligible">Whether the host accepts a replica as the next leader.</param>
    public bool HandOverLeadership(Predicate<ReplicaId> isEligible)
    {
        ArgumentNullException.ThrowIfNull(isEligible);
        return leadership is { } leading
            && FindSuccessor(leading, id => isEligible(id) && leading.Followers.IsCaughtUp(id)) is { IsNone: false } successor
            && TransferLeadership(successor);
    }

    /// <summary>
    /// Begins to hand the leadership to the replica that <see cref="PreferredLeader"/> chooses, if there is one. The host calls this on
    /// ticks. A transfer stops proposals for a round trip or more, so there is no haste: nothing happens within five election timeouts
    /// after this replica was elected, within twenty after a transfer was given up, or during another transfer or change of the
    /// membership.
    /// </summary>
    /// <param name="order">Datacenters, most preferred first.</param>
    /// <returns>The next leader; <see cref="ReplicaId.None"/> if nothing changes.</returns>
    public ReplicaId MoveToPreferredLeader(IReadOnlyList<DatacenterTag> order) => MoveToPreferredLeader(order, static _ => false);

    /// <summary>The same, but nothing happens while the host suspects the replica that would be chosen.</summary>
    public ReplicaId MoveToPreferredLeader(IReadOnlyList<DatacenterTag> order, Predicate<ReplicaId> isSuspected) =>
        MoveToPreferredLeader(order, isSuspected, static _ => true);

    /// <summary>The same, but replicas that are not eligible are skipped in favor of the next best.</summary>
    public ReplicaId MoveToPreferredLeader(
        IReadOnlyList<DatacenterTag> order, Predicate<ReplicaId> isSuspected, Predicate<ReplicaId> isEligible)
    {
        ArgumentNullException.ThrowIfNull(isEligible);
        ArgumentNullException.ThrowIfNull(isSuspected);
        if (leadership is not { Transfer.MayMove: true } leading || !IsTermCommitted || !IsConfigurationCommitted)
        {
            return ReplicaId.None;
        }

        var target = PreferredLeader.Choose(order, Configuration, Id, id => isEligible(id) && leading.Followers.IsCaughtUp(id));
        if (target.IsNone || isSuspected(target) || !TransferLeadership(target))
        {
            return ReplicaId.None;
        }

        Hit(RaftProbe.MovedToPreferredLeader);
        return target;
    }

    /// <summary>Called at every answer of a follower, because the request to campaign may be lost.</summary>
    private void HandOverWhenCaughtUp(Leadership leading)
    {
        var transfer = leading.Transfer;
        if (transfer.IsUnderWay && leading.Followers[transfer.Target].Match == log.Last.Index)
        {
            Hit(RaftProbe.TransferHandedOver);
            transfer.AskForElection();
            Send(new TimeoutNowRequest(Id, transfer.Target, Term));
        }
    }

    /// <summary>
    /// A leader that the committed configuration removed asks a successor to campaign, so that the group need not miss it first (§4.2.2).
    /// It could hand over before it appends that configuration. But then writes would wait for the transfer, and a change in one step
    /// would need a way of its own.
    /// <para>
    /// The successor holds the new configuration, so it can win before it knows that this is committed. The request is sent once. If it is
    /// lost, or the successor cannot win, the others miss this leader after an election timeout.
    /// </para>
    /// </summary>
    private void AskSuccessorToCampaign(Leadership leading)
    {
        if (FindSuccessor(leading) is { IsNone: false } successor && leading.Followers[successor].Match >= Commit)
        {
            Hit(RaftProbe.SuccessorAskedToCampaign);
            Send(new TimeoutNowRequest(Id, successor, Term));
        }
    }

    /// <summary>
    /// The replica that can take over soonest: of the full voters that were heard lately, the one that holds the most of the log. Among
    /// equals, it is the target of a transfer that is under way, because that one may campaign already. Otherwise it is the quickest.
    /// </summary>
    private ReplicaId FindSuccessor(Leadership leading, Predicate<ReplicaId>? isEligible = null)
    {
        var followers = leading.Followers;
        var quickest = leading.QuickestToAnswer.First(followers.Count, followers.IsNoVoter);
        var (best, match) = (ReplicaId.None, LogIndex.Zero);
        foreach (var id in (ReplicaId[])[leading.Transfer.Target, .. quickest, .. followers.ById.Keys])
        {
            var isAble = !followers.IsNoVoter(id) && !Configuration.IsWitness(id) && !followers.IsAway(id);
            if (isAble && isEligible?.Invoke(id) != false && (best.IsNone || followers[id].Match > match))
            {
                (best, match) = (id, followers[id].Match);
            }
        }

        return best;
    }

    private void CampaignForTransfer()
    {
        if (MayStand)
        {
            Campaign(leadershipTransfer: true);
        }
        else
        {
            Hit(RaftProbe.TransferDeclined);
        }
    }
}
