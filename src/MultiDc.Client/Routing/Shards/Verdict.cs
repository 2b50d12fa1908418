namespace MultiDc.Routing.Shards;

/// <summary>What a reply means for its request, whatever the type of the reply.</summary>
/// <param name="Action">What to do next.</param>
/// <param name="Leader">The leader that the reply names.</param>
/// <param name="RetryAfter">How long the replica wants no further attempts.</param>
/// <param name="MustWait">True if a transaction or a pause holds the key.</param>
internal readonly record struct Verdict(
    AttemptAction Action, ReplicaPlace? Leader = null, TimeSpan? RetryAfter = null, bool MustWait = false)
{
    public static Verdict Decisive => new(AttemptAction.Return) { IsDecisive = true };

    public static Verdict Unanswered => new(AttemptAction.TryNext) { MayHaveHappened = true };

    /// <summary>True if no other attempt can have a better answer.</summary>
    public bool IsDecisive { get; private init; }

    /// <summary>True if the attempt may have had an effect that it does not report.</summary>
    public bool MayHaveHappened { get; private init; }

    /// <summary>Judges one attempt of a write. What the other attempts may have done is considered when the request ends.</summary>
    public static Verdict OfWrite(WriteResult result)
    {
        if (result is not Rejected rejected)
        {
            return result is Applied ? Decisive : Unanswered;
        }

        var action = AttemptDecision.Decide(rejected, mayHaveHappened: false);
        return action == AttemptAction.Return && AttemptDecision.IsRecorded(rejected)
            ? Decisive
            : new(action, rejected.LeaderPlace, rejected.RetryAfter, rejected.MustWait);
    }

    /// <summary>Judges a read that needs the leader. The rejection is null if the read was served.</summary>
    public static Verdict OfLeaderRead(ReadRejected? rejection) => rejection?.Reason switch
    {
        RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.Unavailable =>
            new(AttemptAction.TryNext, rejection.LeaderPlace, rejection.RetryAfter),
        RejectionReason.Overloaded => new(AttemptAction.BackOff, null, rejection.RetryAfter, rejection.MustWait),
        _ => Decisive,
    };

    /// <summary>Judges a read that any replica can serve. The rejection is null if the read was served.</summary>
    public static Verdict OfLocalRead(ReadRejected? rejection) => rejection?.Reason switch
    {
        null or RejectionReason.InvalidArgument or RejectionReason.UnknownKeyspace or RejectionReason.AccessDenied
            or RejectionReason.LoginRequired => Decisive,
        RejectionReason.Overloaded => new(AttemptAction.BackOff),
        _ => new(AttemptAction.TryNext, rejection.LeaderPlace),
    };
}
