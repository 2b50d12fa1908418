namespace MultiDc.Raft;

/// <summary>Which part a replica plays (§3.2, §9.6).</summary>
internal enum RaftRole
{
    /// <summary>Answers a leader.</summary>
    Follower,

    /// <summary>Asks whether an election could be won.</summary>
    PreCandidate,

    /// <summary>Stands for election.</summary>
    Candidate,

    /// <summary>Orders the log.</summary>
    Leader,
}

/// <summary>A caller's name for a linearizable read; unique among the reads that wait.</summary>
/// <param name="Value">Any number the host chooses.</param>
internal readonly record struct ReadRequestId(ulong Value);

/// <summary>The read may be served from a state machine that has applied at least <paramref name="Index"/> (§6.4).</summary>
/// <param name="Id">The request.</param>
/// <param name="Index">The read index.</param>
internal readonly record struct ReadState(ReadRequestId Id, LogIndex Index);

/// <summary>
/// What the host must do next, always in this order:
/// <list type="number">
/// <item>begin the <see cref="Write"/>, if there is one;</item>
/// <item>send the <see cref="Messages"/>;</item>
/// <item>apply <see cref="EntriesToApply"/>, then serve <see cref="ReadStates"/>;</item>
/// <item>call <see cref="RaftNode.Advance"/>.</item>
/// </list>
/// When the write is durable, the host sends what has waited for it (<see cref="ReadyWrite.MessagesWhenDurable"/>) and calls
/// <see cref="RaftNode.ReportDurable"/>. It must do both before step 3, unless the write may run in the background
/// (<see cref="ReadyWrite.MayRunInBackground"/>). Such a write may end while the host carries out later Readys. There is one write at a
/// time, so no Ready has another until it has ended. A crash at any moment is safe.
/// </summary>
internal sealed record Ready
{
    /// <summary>What is to be made durable. Null: nothing new, or the last write has not ended.</summary>
    public ReadyWrite? Write { get; init; }

    /// <summary>Messages that may leave immediately, even during a write.</summary>
    public IReadOnlyList<RaftMessage> Messages { get; init; } = [];

    /// <summary>
    /// Committed entries, contiguous, each handed out exactly once since the recovery. All of them were durable before this Ready, so an
    /// entry is never written and applied by the same one.
    /// </summary>
    public IReadOnlyList<LogEntry> EntriesToApply { get; init; } = [];

    /// <summary>Reads whose leadership round is confirmed.</summary>
    public IReadOnlyList<ReadState> ReadStates { get; init; } = [];

    /// <summary>Reads that this replica can no longer serve because it lost the leadership: answer "not leader".</summary>
    public IReadOnlyList<ReadRequestId> ReadsLost { get; init; } = [];

    /// <summary>
    /// Followers whose next entry was compacted away: the host streams them its state, then calls
    /// <see cref="RaftNode.ReportSnapshot"/>. A follower is listed once for each snapshot that it needs.
    /// </summary>
    public IReadOnlyList<ReplicaId> SnapshotsToSend { get; init; } = [];
}

/// <summary>What one <see cref="Ready"/> wants durable, in one atomic write.</summary>
internal sealed record ReadyWrite
{
    /// <summary>Term, vote and commit index. Null if the stored ones stay (<see cref="RaftNodeOptions.CommitHintEntries"/>).</summary>
    public HardState? HardState { get; init; }

    /// <summary>
    /// A snapshot that replaces the whole log and state, staged by the host when it stepped the <see cref="SnapshotRequest"/>.
    /// When set, <see cref="Ready.EntriesToApply"/> is empty and <see cref="Entries"/> starts after it.
    /// </summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>
    /// Contiguous entries to append. They replace everything in the stored log from the first one's index on (a follower's conflicting
    /// suffix, §3.5).
    /// </summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>
    /// Whether the host may go on during the write. True if the write has only entries and the commit index: then only
    /// <see cref="MessagesWhenDurable"/> must wait for it. False if it has a new term, a vote or a snapshot.
    /// </summary>
    public required bool MayRunInBackground { get; init; }

    /// <summary>Messages that may leave only when the write is durable, such as acknowledgements.</summary>
    public IReadOnlyList<RaftMessage> MessagesWhenDurable { get; init; } = [];
}
