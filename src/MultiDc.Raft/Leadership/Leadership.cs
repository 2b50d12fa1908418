namespace MultiDc.Raft;

/// <summary>
/// What only a leader knows. It begins with the leadership and ends with it, so a replica that leads again finds nothing of the last time.
/// </summary>
internal sealed class Leadership
{
    /// <summary>Begins a leadership. The log ends with its first entry, which is still to be sent to all.</summary>
    public Leadership(RaftLog log, RaftNodeOptions options, LogIndex commit)
    {
        Followers = new(log, options);
        Heartbeat = new(options.HeartbeatTicks);
        Reads = new(options.Probes);
        HeldBack = new(Followers, log, options);
        Transfer = new(options.ElectionTimeoutTicks);
        Lease = options.Lease is { } lease ? new(lease, options) : null;
        UncommittedBytes = log.BytesBetween(commit, log.Last.Index);
        QuickestToAnswer.Begin(Round);
    }

    /// <summary>The other members.</summary>
    public Followers Followers { get; }

    /// <summary>When the next heartbeat goes to all.</summary>
    public HeartbeatTimer Heartbeat { get; }

    /// <summary>The number of the last round of heartbeats. Requests to quiesce are numbered with them.</summary>
    public ulong Round { get; set; } = 1;

    /// <summary>Who answers heartbeats first.</summary>
    public QuickestFollowers QuickestToAnswer { get; } = new();

    /// <summary>The linearizable reads that are not confirmed yet.</summary>
    public ReadIndexRequests Reads { get; }

    /// <summary>The entries that only the quickest followers have been sent.</summary>
    public HeldBackAppends HeldBack { get; }

    /// <summary>The bytes of the entries after the commit index.</summary>
    public long UncommittedBytes { get; set; }

    /// <summary>Up to here, followers are told of the commit index without delay: see <see cref="RaftNode.TellCommit"/>.</summary>
    public LogIndex CommitToTell { get; set; }

    /// <summary>The greatest index of a <see cref="CommitOffer"/>. A follower may have acknowledged writes up to there.</summary>
    public LogIndex Offered { get; set; }

    /// <summary>Where the leadership is to go.</summary>
    public LeadershipTransfer Transfer { get; }

    /// <summary>What followers have promised; null if the group has no leases.</summary>
    public LeaderLease? Lease { get; }

    /// <summary>Whether the group can fall silent.</summary>
    public QuiesceAttempt Quiescing { get; } = new();
}
