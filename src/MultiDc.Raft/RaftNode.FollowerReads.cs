namespace MultiDc.Raft;

/// <summary>
/// Linearizable reads at a follower, in one round trip and without clocks. The follower asks in its term after a read has come, and the
/// leader answers in the same term. If the two are a quorum, no later leader existed when the read came, because it would have needed the
/// vote of one of them. So the leader needs no round of heartbeats (§6.4).
/// <para>
/// Both count themselves, so the host must check that each is the only activation over its store: the leader before its answer leaves,
/// and the follower before it serves the read.
/// </para>
/// </summary>
internal sealed partial class RaftNode
{
    private FollowerReads? followerReads;

    /// <summary>
    /// Like <see cref="ReadIndex"/>, but a follower accepts the read too if it is a quorum together with its leader. The leader must
    /// understand message format 3. The read is lost if the leader changes, refuses, or takes longer than an election timeout.
    /// </summary>
    public ProposalRefusal ReadIndexAtAnyVoter(ReadRequestId id)
    {
        if (Role != RaftRole.Follower || !IsQuorumWith(Leader))
        {
            return ReadIndex(id);
        }

        WakeForRead();
        followerReads ??= new(random, options.ElectionTimeoutTicks);
        followerReads.Follow(Term, Leader, readsLost);
        if (followerReads.Count >= options.MaxPendingReads)
        {
            return ProposalRefusal.Overloaded;
        }

        followerReads.Add(id);
        return ProposalRefusal.None;
    }

    /// <summary>Called once for each Ready, so that reads that came together share a request.</summary>
    private void AdvanceFollowerReads()
    {
        if (followerReads is not { Count: > 0 } reads)
        {
            return;
        }

        reads.Release(Min(Commit, log.Durable), readStates);
        reads.Follow(Term, Leader, readsLost);
        if (reads.BeginRequest() is { } number)
        {
            Send(new ReadIndexRequest(Id, Leader, Term, number));
        }
    }

    private void AnswerReadIndex(ReadIndexRequest request)
    {
        leadership?.Followers.Find(request.From)?.Heard();

        // A follower that is catching up would keep its readers waiting.
        if (leadership is not { } leading || !IsTermCommitted || !IsQuorumWith(request.From)
            || leading.Followers[request.From] is not { IsCurrent: true } follower)
        {
            Send(new ReadIndexResponse(Id, request.From, Term, request.Number, LogIndex.Zero));
            return;
        }

        var index = ReadIndexOf(leading);
        leading.Quiescing.StartAnew();
        follower.Await(index);
        Send(new ReadIndexResponse(Id, request.From, Term, request.Number, index));
    }
}
