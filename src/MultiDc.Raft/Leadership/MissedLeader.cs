namespace MultiDc.Raft;

/// <summary>
/// The leader that a replica missed last and has not heard since. It was silent for an election timeout, or its process is said to be gone.
/// </summary>
internal sealed class MissedLeader
{
    private Term lastTerm;
    private int lateTicksLeft;
    private bool isSlow;
    private bool mayExtend;

    /// <summary>Who that is; <see cref="ReplicaId.None"/> if there is none.</summary>
    public ReplicaId Id { get; private set; }

    /// <summary>A leader is missed.</summary>
    public void Miss(ReplicaId leader) => Id = leader;

    /// <summary>Its process is said to be gone. Messages that it sent before may still arrive for some time.</summary>
    /// <param name="term">The last term in which it can have led.</param>
    /// <param name="ticks">How long.</param>
    /// <param name="slow">True if it is said to be slow instead, so that it goes on sending and answering.</param>
    public void ExpectLateWords(Term term, int ticks, bool slow)
    {
        lastTerm = term;
        lateTicksLeft = ticks;
        isSlow = slow;
        mayExtend = slow;
    }

    /// <summary>
    /// Keeps ignoring a slow leader for at least this many ticks after granting a pre-vote. Otherwise the candidate would raise its term
    /// and leave the leader, only to be refused the vote. This happens once, so that a candidate that cannot win does not prolong it.
    /// </summary>
    public void AwaitVoteRequest(int ticks)
    {
        if (mayExtend && lateTicksLeft > 0 && lateTicksLeft < ticks)
        {
            lateTicksLeft = ticks;
            mayExtend = false;
        }
    }

    /// <summary>Whether the message has entries of a leader that is said to be slow.</summary>
    public bool IsSlowAppend(RaftMessage message) => isSlow && message is AppendRequest && IsLateWord(message);

    /// <summary>One unit of time has passed.</summary>
    public void Tick() => lateTicksLeft = Math.Max(0, lateTicksLeft - 1);

    /// <summary>A message came. It may show that the leader that was missed is there.</summary>
    public void Hear(RaftMessage message)
    {
        if (message.From == Id && !IsLateWord(message))
        {
            Forget();
        }
    }

    /// <summary>Nobody is missed any longer.</summary>
    public void Forget() => Id = ReplicaId.None;

    /// <summary>
    /// Whether a leader that is said to be gone may have sent this before. Its messages come by other connections than those that were seen
    /// to close, and may wait in queues. Their content is valid, but they are no sign of life: the follower would wait another election
    /// timeout for a leader that is gone. A leader that lives sends more within a heartbeat.
    /// </summary>
    public bool IsLateWord(RaftMessage message) =>
        lateTicksLeft > 0 && message.From == Id && message.Term <= lastTerm
        && (isSlow
            || message is AppendRequest or HeartbeatRequest or SnapshotRequest or QuiesceRequest or ReadIndexResponse or CommitOffer);
}
