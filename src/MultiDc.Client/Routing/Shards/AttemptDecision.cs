namespace MultiDc.Routing.Shards;

/// <summary>What to do after one attempt at a write.</summary>
internal enum AttemptAction
{
    /// <summary>Return the outcome to the caller.</summary>
    Return,

    /// <summary>Try the replica that the answer named as the leader, or the next one.</summary>
    TryNext,

    /// <summary>Wait a little, then try the same replica again.</summary>
    BackOff,

    /// <summary>Open a new session, then try again.</summary>
    ReopenSession,
}

/// <summary>
/// Decides whether to retry a write. Pure. The most important rule: once any attempt may have reached a log, a later rejection says only
/// that the <em>later</em> attempt did not happen. So the caller gets Unknown, unless a replica reports the write itself as applied or
/// rejected.
/// </summary>
internal static class AttemptDecision
{
    public static AttemptAction Decide(WriteResult outcome, bool mayHaveHappened) => outcome switch
    {
        Applied => AttemptAction.Return,
        Unknown => AttemptAction.TryNext,
        Rejected rejected => rejected.Reason switch
        {
            RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.StoreFull or RejectionReason.Unavailable =>
                AttemptAction.TryNext,
            RejectionReason.Overloaded => AttemptAction.BackOff,

            // In a new session the write would be a new one. That is safe only if no earlier attempt can have happened.
            RejectionReason.SessionExpired => mayHaveHappened ? AttemptAction.Return : AttemptAction.ReopenSession,
            _ => AttemptAction.Return,
        },
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>True if a committed entry has decided the write, so that no other attempt can end differently.</summary>
    public static bool IsRecorded(WriteResult? outcome) => outcome is Applied or Rejected { Revision: not null };

    /// <summary>The outcome for the caller when no more attempts follow.</summary>
    public static WriteResult Conclude(WriteResult last, bool mayHaveHappened) => last switch
    {
        // The state machine has rejected the write under this session and sequence, so this is its final outcome. WrongShard is missing
        // here: a replica also gives that reason without asking the state machine.
        Rejected
        {
            Reason: RejectionReason.PreconditionFailed or RejectionReason.NotAnInteger or RejectionReason.OutOfRange
                or RejectionReason.FencingTokenStale or RejectionReason.LimitReached or RejectionReason.LeaseNotFound
        } => last,
        Rejected { Reason: RejectionReason.InvalidArgument, Revision: not null } => last,
        // So has the parent of a split, which knows the session's last write and will never apply another.
        Rejected { Reason: RejectionReason.UnknownKeyspace, Revision: not null } => last,
        Rejected rejected when mayHaveHappened => new Unknown($"an earlier attempt may have happened; the last one: {rejected.Detail}"),
        Rejected { Reason: RejectionReason.NotLeader } rejected =>
            new Rejected(RejectionReason.Unavailable, $"no leader answered within the timeout: {rejected.Detail}"),
        _ => last,
    };
}
