namespace MultiDc.Routing.Shards;

/// <summary>What a request does about an attempt that has no answer yet. The attempt stays open in every case.</summary>
internal enum SilenceAction
{
    /// <summary>Keep waiting.</summary>
    Wait,

    /// <summary>Send another copy to the same replica.</summary>
    Resend,

    /// <summary>Send a copy to another replica.</summary>
    TryOther,
}

/// <summary>What is known about an attempt that has no answer yet.</summary>
/// <param name="HasSuccessor">Another replica names a different leader, which this process can reach.</param>
/// <param name="IsLeaderConfirmed">Another replica still hears the one that has the attempt, and this process can reach both.</param>
/// <param name="HasLostRoute">The attempt's connection has gone down, or calls now use another one.</param>
/// <param name="IsOverdue">The request has waited at this replica for <see cref="RetryRules.OverdueAfter"/>.</param>
/// <param name="MayBeLost">The attempt is older than <see cref="RetryRules.ResendAfter"/>.</param>
internal readonly record struct Silence(bool HasSuccessor, bool IsLeaderConfirmed, bool HasLostRoute, bool IsOverdue, bool MayBeLost);

/// <summary>
/// Decides when a request without an answer is sent again. Pure. None of these times ends an attempt: its answer counts until the caller's
/// deadline. <see cref="AttemptDecision"/> decides what follows an answer.
/// </summary>
/// <param name="AttemptTimeout">See <see cref="ShardRouterOptions.AttemptTimeout"/>.</param>
/// <param name="RoundTrip">The round trip to the replica.</param>
internal readonly record struct RetryRules(TimeSpan AttemptTimeout, TimeSpan RoundTrip)
{
    /// <summary>
    /// A reply that is on its way at the deadline gets this much more time. Callers get an outcome at most 250 ms after their timeout,
    /// which leaves 100 ms for busy machines.
    /// </summary>
    public static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(150);

    /// <summary>Orleans ends a client's call after 10 s, so a replica must reply sooner. A retry then joins the same proposal.</summary>
    public static readonly TimeSpan LongestCall = TimeSpan.FromSeconds(8);

    private const int MaxDoublings = 3;

    /// <summary>The time within which a healthy replica answers.</summary>
    public TimeSpan Usual => AttemptTimeout + (2 * RoundTrip);

    /// <summary>After this time, the request asks another replica who leads.</summary>
    public TimeSpan AskAfter => (AttemptTimeout / 4) + (2 * RoundTrip);

    public static SilenceAction Decide(Silence silence)
    {
        if (silence.HasSuccessor)
        {
            return SilenceAction.TryOther;
        }

        if (silence.IsLeaderConfirmed)
        {
            return silence.HasLostRoute || silence.MayBeLost ? SilenceAction.Resend : SilenceAction.Wait;
        }

        // The request also wakes the followers of an idle shard, which would not notice that their leader is gone.
        return silence.HasLostRoute || silence.IsOverdue ? SilenceAction.TryOther : SilenceAction.Wait;
    }

    /// <summary>
    /// True if a write that was refused as overloaded has enough time for a retry. Otherwise the leader would spend its capacity on a write
    /// whose caller has given up.
    /// </summary>
    public static bool HasTimeToCommit(TimeSpan remaining, TimeSpan typicalWrite) => remaining > 1.5 * typicalWrite;

    /// <summary>The timeout that the replica gets.</summary>
    public TimeSpan CallTimeout(TimeSpan remaining) => Min(remaining, Max(LongestCall, Usual));

    /// <summary>After this time, the request tries another replica. A follower is only a shortcut, so it gets less time.</summary>
    public TimeSpan OverdueAfter(bool isFollower) => isFollower ? AskAfter : Usual + ReplyAllowance;

    /// <summary>For this time, no further copy goes to the same replica over the same connection.</summary>
    /// <param name="earlierCopies">The number of the request's attempts that are already open there.</param>
    /// <param name="expected">How long such a request currently takes.</param>
    public TimeSpan ResendAfter(int earlierCopies, TimeSpan expected)
    {
        var first = Max(Usual, Min(2 * expected, LongestCall));
        return (first * (1 << Math.Min(earlierCopies, MaxDoublings))) + ReplyAllowance;
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
