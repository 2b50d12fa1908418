using System.ComponentModel;

namespace MultiDc.Raft;

/// <summary>What a <see cref="RaftNode"/> is told once. Times are counted in ticks; how long a tick lasts is the host's business.</summary>
internal sealed record RaftNodeOptions
{
    /// <summary>This replica.</summary>
    public required ReplicaId Id { get; init; }

    /// <summary>
    /// The election timeout T. A follower campaigns after a random time in [T, 2T) without a leader; a leader that has not heard from a
    /// quorum for T steps down (check-quorum); a replica that heard from a leader within T grants no vote (§4.2.3, §6.2); a restarted
    /// replica grants no vote and starts no election for T.
    /// </summary>
    public int ElectionTimeoutTicks { get; init; } = 20;

    /// <summary>A leader sends heartbeats this often. At most a fifth of <see cref="ElectionTimeoutTicks"/>, so that lost ones do not matter.</summary>
    public int HeartbeatTicks { get; init; } = 2;

    /// <summary>The most entry bytes in one <see cref="AppendRequest"/>; a single larger entry travels alone.</summary>
    public int MaxAppendBytes { get; init; } = 256 * 1024;

    /// <summary>The most unacknowledged <see cref="AppendRequest"/>s to one replica (pipelining).</summary>
    public int MaxInflightAppends { get; init; } = 64;

    /// <summary>
    /// No further append is sent to a replica that has this many entry bytes unanswered (pipelining). The last one sent may exceed it, so at
    /// most this and <see cref="MaxAppendBytes"/> are on their way, or one entry larger than that.
    /// </summary>
    public long MaxInflightBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The greatest size of a leader's uncommitted entries. Further proposals are refused as <see cref="ProposalRefusal.Overloaded"/>. If
    /// nothing is uncommitted, a proposal may have any size. Uncommitted entries of earlier leaders count too, because they take the same
    /// memory.
    /// </summary>
    public long MaxUncommittedBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// True if the leader tells followers of a commit immediately, by a heartbeat if there is nothing to append. False if it waits for the
    /// next append or heartbeat. That halves the messages of a group whose writes come one after the other. Its followers are then behind by
    /// up to <see cref="HeartbeatTicks"/>, unless the host calls <see cref="RaftNode.TellCommit"/>. Default: false.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool TellCommitAtOnce { get; init; }

    /// <summary>
    /// True if messages may leave during a write that they do not depend on. A leader appends the entries to its followers' logs while it
    /// writes them itself (dissertation §10.2.1), so a write takes the longer of both times and not their sum. Heartbeats and their answers
    /// do not wait either, nor do linearizable reads. In any case the leader counts its own copy only when it is durable. False if all
    /// messages wait for the write. Default: true.
    /// </summary>
    public bool SendWhilePersisting { get; init; } = true;

    /// <summary>
    /// True if a round for linearizable reads asks only as many followers as it needs, the quickest ones. With three voters that halves the
    /// messages. If one of them fails, the reads under way wait for the next heartbeat, which asks all. It has no effect with
    /// <see cref="Lease"/>. Default: true.
    /// </summary>
    public bool AskQuickestForReads { get; init; } = true;

    /// <summary>
    /// True if entries go immediately only to as many followers as a commit needs, the quickest ones. The others get them with the next
    /// heartbeat, or when they fill an append (<see cref="MaxAppendBytes"/>). With three voters that halves the messages, and takes two
    /// flushes for each write instead of three. If one of the quickest fails, the writes under way wait for the next heartbeat. The other
    /// followers are behind by up to <see cref="HeartbeatTicks"/>. It has no effect with witnesses, or if commits count datacenters. Default:
    /// true.
    /// </summary>
    public bool AppendToQuickestFirst { get; init; } = true;

    /// <summary>
    /// True if a new leader sends entries to its followers ahead of their answers from the start. Most of them hold its log already, and the
    /// others reject what they cannot use. Otherwise it sends one append and waits for the answer, so that the first writes after an
    /// election take one more round trip. Witnesses are always asked first. Default: true.
    /// </summary>
    public bool AppendAheadAfterElection { get; init; } = true;

    /// <summary>
    /// A write takes the commit index along when that has grown by this many entries, or by <see cref="MaxAppendBytes"/>. So does one with
    /// a term, a vote or a snapshot, or after a change of members. Other writes have no hard state. The stored index is a hint: a
    /// restarted replica learns the rest from its leader. Default: 1.
    /// </summary>
    public int CommitHintEntries { get; init; } = 1;

    /// <summary>The most ReadIndex requests that may wait for their quorum round; further ones are refused.</summary>
    public int MaxPendingReads { get; init; } = 4096;

    /// <summary>The most entry bytes handed out by one <see cref="Ready"/> for applying.</summary>
    public int MaxApplyBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// A group falls silent if its leader gets no request in this many ticks (see <see cref="RaftNode.IsQuiesced"/>). The loss of a silent
    /// leader is noticed only with the next request. Zero: a group never falls silent with this replica, neither as leader nor as follower.
    /// </summary>
    public int QuiesceAfterTicks { get; init; }

    /// <summary>
    /// True if a read postpones the silence only by one election timeout, so that periodic polls do not keep a group awake. It does not
    /// suit leases, which end with the heartbeats. Default: false.
    /// </summary>
    public bool ReadsWakeBriefly { get; init; }

    /// <summary>
    /// True if election timers double with each term that ends without a leader, up to 16 times their length. An election then succeeds
    /// even if a vote takes longer to persist than the election timeout. Default: false.
    /// </summary>
    public bool BackOffElections { get; init; }

    /// <summary>Leader leases (§6.4.1). Null: there are none, and reads ask a quorum every time.</summary>
    public LeaseOptions? Lease { get; init; }

    /// <summary>Counts the rare branches that the core takes, for tests. Null: they are not counted.</summary>
    public IRaftProbes? Probes { get; init; }

    /// <summary>
    /// Whether a replica must be a learner that has caught up before it may vote (§4.2.1), so that a change never leaves a group waiting for
    /// a long copy. False only to replay the test cases of other libraries.
    /// </summary>
    public bool RequireCatchUp { get; init; } = true;

    /// <summary>
    /// A learner has caught up if it is at most this many entries behind the leader. Under load and over a long distance, it is always
    /// farther behind. So it has also caught up if it gets, within one election timeout, all entries that were in the log when that time
    /// began (§4.2.1).
    /// </summary>
    public int CatchUpEntries { get; init; } = 256;

    internal void Validate()
    {
        Ensure(!Id.IsNone, "a replica has an id");
        Ensure(HeartbeatTicks >= 1 && ElectionTimeoutTicks >= 5 * HeartbeatTicks, "the election timeout is at least five heartbeats");
        Ensure(MaxAppendBytes > 0 && MaxInflightAppends > 0 && MaxInflightBytes > 0 && MaxUncommittedBytes > 0, "limits are positive");
        Ensure(CatchUpEntries >= 0 && QuiesceAfterTicks >= 0, "limits are not negative");
        Ensure(MaxPendingReads > 0 && MaxApplyBytes > 0 && CommitHintEntries > 0, "limits are positive");
        if (Lease is { } lease)
        {
            Validate(lease);
        }
    }

    private void Validate(LeaseOptions lease)
    {
        Ensure(lease is { TickNanoseconds: > 0, MarginNanoseconds: >= 0, ClockWindowNanoseconds: > 0 }, "the times of a lease are positive");
        Ensure(lease.TickNanoseconds <= long.MaxValue / 1_000_000 / ElectionTimeoutTicks, "an election timeout is less than two hours");
        Ensure(lease.MaxDriftPpm is > 0 and < 1_000_000, "clocks drift, but one is not twice as fast as another");
        Ensure(lease.LeaseNanoseconds(lease.HeldNanoseconds(ElectionTimeoutTicks)) > 0, "drift and margin leave something of the election timeout");
    }

    private static void Ensure(bool condition, string rule)
    {
        if (!condition)
        {
            throw new ArgumentException(rule);
        }
    }
}
