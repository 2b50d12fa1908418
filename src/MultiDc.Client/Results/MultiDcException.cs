using Orleans.Runtime;

namespace MultiDc.Client;

/// <summary>
/// A call did not succeed: <see cref="MultiDcRejectedException"/> or <see cref="MultiDcOutcomeUnknownException"/>. A grain can let these
/// exceptions reach its caller.
/// </summary>
[GenerateSerializer, Alias("MultiDc.Exception")]
public abstract class MultiDcException(string message) : OrleansException(message);

/// <summary>The call has changed nothing, and never will.</summary>
/// <param name="reason">Why.</param>
/// <param name="message">The cause, and what mends it.</param>
[GenerateSerializer, Alias("MultiDc.RejectedException")]
public sealed class MultiDcRejectedException(RejectionReason reason, string message) : MultiDcException(message)
{
    /// <summary>Why.</summary>
    [Id(0)]
    public RejectionReason Reason { get; } = reason;

    /// <inheritdoc cref="Rejected.RetryAfter"/>
    [Id(1)]
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>True if the same call may succeed later, although neither the program nor its rights or data have changed.</summary>
    public bool IsTransient => Reason is RejectionReason.NotLeader or RejectionReason.Overloaded or RejectionReason.NotReady
        or RejectionReason.Unavailable or RejectionReason.TooStale or RejectionReason.StoreFull
        || (Reason == RejectionReason.LimitReached && RetryAfter is not null);
}

/// <summary>The write may have happened, may still happen, or may never happen. See <see cref="Unknown"/>.</summary>
/// <param name="message">What went wrong.</param>
[GenerateSerializer, Alias("MultiDc.OutcomeUnknownException")]
public sealed class MultiDcOutcomeUnknownException(string message) : MultiDcException(message);
