namespace MultiDc.Raft;

/// <summary>
/// Leader leases (§6.4.1). For a while after a quorum has heard from a leader, no other leader can be elected. So the leader may read its
/// own state without asking again. Leases are optional, since they rest on clocks. Why they hold:
/// <list type="number">
/// <item>A replica that has heard the leader of its term votes for nobody for <see cref="RaftNodeOptions.ElectionTimeoutTicks"/> ticks
/// (<see cref="HoldsVoteBack"/>). It does not vote for itself either, whatever terms and candidates it hears of meanwhile. This is its
/// promise. After a restart it votes for nobody for as long, because it may have made a promise right before.</item>
/// <item>A promise of n ticks lasts at least n - 2 tick intervals of the follower's clock. The first tick may have been due
/// before the leader was heard. The second may follow at once, if the first was late. From then on ticks are at least one interval
/// apart.</item>
/// <item>The leader reads its clock before it sends a round of heartbeats. A follower that answers the round made its promise after that
/// time. The leader counts the promise from that time, and as shorter than it is: by the most that the follower's clock may be faster
/// than its own (<see cref="LeaseOptions.MaxDriftPpm"/>), and by a margin. So the promise ends for the leader before it ends for the
/// follower.</item>
/// <item>A leader of a later term needs the votes of a quorum. That quorum shares a replica with every quorum that made promises. This is
/// so within one configuration, and between two that follow each other (§4.3). A later leader knows this leader's configuration or the
/// one before: it holds all that this leader committed, and that is at least one entry of this term (§3.6.3). A leader that is no voter
/// of its own configuration has no lease.</item>
/// <item>Promises do not hold back an election that the leader itself asks for (§3.10). The target may campaign at any later time. So
/// after a <see cref="TimeoutNowRequest"/>, this leader has no lease for the rest of its term.</item>
/// <item>Of several later leaders, only the first matters. The promises to this leader held back its election, and so all that
/// follow.</item>
/// </list>
/// <para>
/// The bound on the clocks is checked as far as possible (<see cref="ClockCheck"/>). If a follower's clock jumps, or provably drifts from
/// the leader's by more than the bound, the follower is not counted until both clocks have agreed for a whole window. If the leader's own
/// clock is the bad one, nobody counts.
/// </para>
/// <para>
/// A replica that counts itself must be the only activation over its store. The host must check that after the read came.
/// </para>
/// </summary>
internal sealed partial class RaftNode
{
    private MonotonicTime observedTime;

    /// <summary>
    /// Tells the time. The host reads it after an input came, and tells it before the input is stepped. A time that is told late makes
    /// leases shorter or turns them off, but never breaks them. It is not needed without <see cref="RaftNodeOptions.Lease"/>.
    /// </summary>
    public void ObserveTime(MonotonicTime now)
    {
        Invariant.Require(now.Nanoseconds >= 0, "a monotonic clock shows the time since some moment");
        if (now < observedTime)
        {
            Hit(RaftProbe.OwnClockWentBack);
            leadership?.Lease?.Forget();
        }

        observedTime = now;
    }

    /// <summary>
    /// Whether no other leader can have been elected up to <paramref name="now"/> (§6.4.1). To read a fresh state, the host reads a state
    /// that has applied <see cref="Commit"/>, <em>then</em> the time, and asks for that time before it answers. Otherwise it would not
    /// notice a pause between the question and the read.
    /// </summary>
    public bool LeaseHolds(MonotonicTime now)
    {
        if (now < observedTime || FindLease() is not { } until)
        {
            return false;
        }

        var holds = now < until;
        Hit(holds ? RaftProbe.LeaseHeld : RaftProbe.LeaseNotHeld);
        return holds;
    }

    /// <summary>
    /// Until when <see cref="LeaseHolds"/>, as far as is known now. Without a lease it is the beginning of time. Only this node's own
    /// steps can end a lease earlier. A host that publishes this time must withdraw it before it sends the messages of such a step,
    /// because one of them may ask for an election.
    /// </summary>
    public MonotonicTime LeaseUntil => FindLease() ?? default;

    private MonotonicTime? FindLease()
    {
        if (leadership is not { Lease: { } lease } leading || IsQuiesced || !IsTermCommitted)
        {
            return null;
        }

        if (leading.Transfer is { IsUnderWay: true } or { HasAskedForElection: true } || !Configuration.IsVoter(Id))
        {
            Hit(RaftProbe.LeaseForfeited);
            return null;
        }

        return lease.Until(Quorum);
    }

    private LeasePromise Promise() => options.Lease is { } lease
        ? new LeasePromise(observedTime, lease.HeldNanoseconds(options.ElectionTimeoutTicks))
        : LeasePromise.None;
}
