namespace MultiDc.Routing.Shards;

/// <summary>How the attempts of a request ended.</summary>
/// <param name="Reply">The decisive reply, or else the last one. Null if the last attempt has none.</param>
/// <param name="Problem">Why there is no reply, in a sentence for people. Empty if there is one.</param>
/// <param name="MayHaveHappened">True if any attempt is still open, or ended without a known outcome.</param>
/// <typeparam name="TReply">The type of the reply.</typeparam>
internal readonly record struct RequestEnd<TReply>(TReply? Reply, string Problem, bool MayHaveHappened)
    where TReply : class
{
    /// <summary>What the lack of a reply means for a write.</summary>
    public WriteResult WriteResultWithoutReply =>
        MayHaveHappened ? new Unknown(Problem) : new Rejected(RejectionReason.NotLeader, Problem);

    /// <summary>What the lack of a reply means for a read.</summary>
    public ReadRejected ReadResultWithoutReply => new(RejectionReason.Unavailable, Problem);
}
