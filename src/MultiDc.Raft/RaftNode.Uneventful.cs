namespace MultiDc.Raft;

/// <summary>
/// What a host may leave for its next round, because nothing changes by it but a count. With many groups, rounds are most of the work,
/// and most of what reaches an idle group is of this kind.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// How many of the next ticks will change nothing. The host may give them late, but before the next input, and need not ask for a
    /// <see cref="Ready"/>. Late ticks make a follower wait longer for its leader, never shorter. The number is zero for these replicas:
    /// <list type="bullet">
    /// <item>a candidate</item>
    /// <item>a follower with reads, which may time out</item>
    /// <item>a replica that may soon grant a pre-vote that it held back</item>
    /// <item>a leader that may soon miss a majority</item>
    /// <item>a leader of witnesses, which are told more as soon as a voter has been silent for too long</item>
    /// </list>
    /// </summary>
    public int UneventfulTicks
    {
        get
        {
            if (IsQuiesced || IsOnlyVoter || followerReads is { Count: > 0 })
            {
                return 0;
            }

            if (leadership is { } leading)
            {
                var isUneventful = Configuration.Witnesses.IsEmpty && leading.Followers.StaysQuorumPresent();
                return isUneventful ? Math.Max(0, leading.Heartbeat.TicksLeft - 1) : 0;
            }

            return Role == RaftRole.Follower && preVoteHeldBack is null ? Math.Max(0, campaignAfterTicks - ticksSinceReset - 1) : 0;
        }
    }

    /// <summary>
    /// True if nothing follows from the end of the current write, so that the host may call <see cref="ReportDurable"/> with its next
    /// input. That is so for a leader that has nothing else to write or send, and cannot commit before a follower answers.
    /// </summary>
    public bool IsWriteUneventful =>
        leadership is { } leading
        && writing is { MessagesWhenDurable.Count: 0 }
        && outbox.Count == 0
        && log.HandedOut == log.Last.Index
        && !IsOnlyVoter
        && Configuration is { IsJoint: false, Witnesses.IsEmpty: true }
        && leading.Followers.HoldNothingAfter(Commit)
        && !leading.Followers.AnyAwaitsOffer();

    /// <summary>
    /// The answers that change nothing now. The host may keep them back until the next tick that may have an effect. When a leader's whole
    /// log is committed, nothing waits for further followers that accept the last entry. When all followers hold it, nothing waits for
    /// answers to heartbeats. There are no such answers if reads, leases, witnesses or a transfer wait for them, or with
    /// <see cref="RaftNodeOptions.TellCommitAtOnce"/>, because then each follower that answers is told of the commit.
    /// </summary>
    public UneventfulAnswers UneventfulAnswers =>
        leadership is { Reads.Count: 0, Lease: null, Transfer.IsUnderWay: false } leading
        && !IsQuiesced
        && Commit == log.Last.Index
        && !options.TellCommitAtOnce
        && Configuration.Witnesses.IsEmpty
        && leading.Followers.KnowCommit(leading.CommitToTell)
            ? new(Term, Commit, leading.Followers.HaveWholeLog() ? leading.Round : 0)
            : default;
}
