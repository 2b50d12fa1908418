namespace MultiDc.Raft;

/// <summary>A leader whose process is gone. The host may know that before an election timeout has passed.</summary>
internal sealed partial class RaftNode
{
    // A new leader of witnesses does not wait for it.
    private readonly MissedLeader missedLeader = new();

    /// <summary>
    /// The number of ticks until this follower has not heard its leader for more than a third of the election timeout. At zero, a host that
    /// misses the leader's machine too may call <see cref="ForgetLeader"/>. Null if it follows nobody, is quiesced, or gives leases.
    /// </summary>
    public int? TicksUntilLeaderIsLate =>
        Role == RaftRole.Follower && !Leader.IsNone && !IsQuiesced && options.Lease is null
            ? Math.Max(0, Math.Max(options.ElectionTimeoutTicks / 3, 2 * options.HeartbeatTicks) + 1 - ticksSinceReset)
            : null;

    /// <summary>
    /// The host has reason to believe that the leader's process is gone. For example, every connection to it was closed from its side. A
    /// follower then no longer waits for it: it grants pre-votes, and soon asks for some itself. So an election takes place at once if a
    /// majority believes the same. If the host is wrong, the leader and those that hear it refuse, and nothing happens. A follower that
    /// gives leases goes on waiting, because its promise holds whatever it believes (§6.4.1).
    /// </summary>
    public void ForgetLeader() => Forget(isSlow: false);

    /// <summary>
    /// The host has reason to believe that the way to the leader is slow. As with <see cref="ForgetLeader"/>, but this leader goes on
    /// sending. So for one election timeout its messages are no sign of life, and its entries are dropped: while logs grow, each
    /// candidate's is behind when its request arrives. If no majority believes the same by then, the leader stays. A follower that gives
    /// leases keeps its promise, but campaigns soon after that has expired. The host must drop the leader's messages meanwhile.
    /// </summary>
    public void ForgetSlowLeader() => Forget(isSlow: true);

    private void Forget(bool isSlow)
    {
        if (Role != RaftRole.Follower || Leader.IsNone)
        {
            return;
        }

        Wake();
        missedLeader.Miss(Leader);
        if (options.Lease is null)
        {
            Hit(RaftProbe.LeaderForgotten);
            Leader = ReplicaId.None;
            ticksSinceLeaderHeard = options.ElectionTimeoutTicks;
            missedLeader.ExpectLateWords(Term, isSlow ? options.ElectionTimeoutTicks : options.HeartbeatTicks, isSlow);
            ResetElectionTimer(1, (options.ElectionTimeoutTicks / 4) + 1);
            GrantPreVoteHeldBack();
        }
        else if (isSlow && campaignAfterTicks > options.ElectionTimeoutTicks)
        {
            // The promise lasts one election timeout. Only the random part of the wait can be shortened.
            campaignAfterTicks = options.ElectionTimeoutTicks + ((campaignAfterTicks - options.ElectionTimeoutTicks) / 4);
        }
    }
}
