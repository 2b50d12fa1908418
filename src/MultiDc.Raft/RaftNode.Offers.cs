namespace MultiDc.Raft;

/// <summary>
/// Lets a follower commit an entry one round trip before its leader could tell it. If the two are a quorum and both have an entry of the
/// current term on disk, the entry is committed (§3.6.2), whichever of them finds out first.
/// <para>
/// A write can then be acknowledged before the leader knows that it is committed. So every read index covers all offers, and a leader
/// with a lease, which reads without asking anybody, offers only what it has committed itself.
/// </para>
/// </summary>
internal sealed partial class RaftNode
{
    private EntryId highestOffer;

    /// <summary>
    /// Tells the leader that clients wait at this follower for the entries proposed so far. The follower gets them without delay, and
    /// then a <see cref="CommitOffer"/>. It must understand message format 3. Does nothing if this replica does not lead.
    /// </summary>
    public void OfferCommitTo(ReplicaId follower)
    {
        if (IsFullVoter(follower))
        {
            leadership?.Followers.Find(follower)?.Await(log.Last.Index);
        }
    }

    private LogIndex ReadIndexOf(Leadership leading) => Max(Commit, leading.Offered);

    private void SendOffer(Leadership leading, ReplicaId to, Progress follower)
    {
        if (!follower.AwaitsOffer)
        {
            return;
        }

        // Before its own flush, the leader could restart without the entry and elect a replica that lacks it.
        var index = Min(follower.Awaited, log.Durable);
        if (index > Commit && !MayCommitFirst(leading, to))
        {
            index = Commit;
        }

        if (index > follower.Offered && log.TermAt(index) == Term)
        {
            follower.Offered = index;
            leading.Offered = Max(leading.Offered, index);
            Send(new CommitOffer(Id, to, Term, index));
        }
    }

    // Reads wait until an offered entry is committed. So nothing is offered if that may take much longer than to confirm a read.
    private bool MayCommitFirst(Leadership leading, ReplicaId follower) =>
        leading.Lease is null && IsTermCommitted && IsQuorumWith(follower)
        && Configuration.MinCommitDatacenters == 1 && leading.Followers[follower].IsCurrent;

    private bool IsQuorumWith(ReplicaId other) =>
        IsConfigurationCommitted && Configuration is { IsJoint: false, Voters.Length: <= 3 } && IsFullVoter(Id) && IsFullVoter(other);

    private bool IsFullVoter(ReplicaId id) => Configuration.IsVoter(id) && !Configuration.IsWitness(id);

    private void TakeOffer(CommitOffer offer)
    {
        if (offer.Term > highestOffer.Term || offer.Index > highestOffer.Index)
        {
            highestOffer = new(offer.Term, offer.Index);
        }

        CommitOffered();
    }

    private void CommitOffered()
    {
        // An entry of the leader's term proves that the logs agree up to there (§3.5).
        var held = Min(highestOffer.Index, log.Durable);
        if (held > Commit && highestOffer.Term == Term && log.TermAt(held) == Term)
        {
            CommitTo(held);
        }
    }
}
