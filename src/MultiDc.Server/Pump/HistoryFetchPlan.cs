using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Decides whom a replica asks for its missing watch history, and when it stops. It stays with one peer until that has nothing older, and
/// then tries the others, which may remember more. Peers that cannot answer are asked again in later rounds. Pure: all times are measured
/// from the start of the fetch.
/// </summary>
internal sealed class HistoryFetchPlan
{
    /// <summary>
    /// The size of the first page from a peer. It is small, because thousands of replicas start together, and most have few changes. Each
    /// answer names the size of the next page, so the network is reserved only for data that exists.
    /// </summary>
    public const int FirstPageBytes = 512;

    /// <summary>The fetch is abandoned after this time without progress. Until then, watchers that need older changes must wait.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    // A process that was paused, or a request that was queued for long, must not end the fetch.
    private const int LeastRounds = 3;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    private readonly HashSet<ReplicaId> exhausted = [];
    private readonly HashSet<ReplicaId> failedInRound = [];
    private FetchStep.Ask? nextPage;
    private Backoff backoff = new(FirstPause, LongestPause);
    private TimeSpan progressAt;
    private int failedRounds;

    /// <summary>Returns the next step.</summary>
    /// <param name="peers">The other members that hold data, nearest first. Null while the replica does not know its group.</param>
    /// <param name="now">The time.</param>
    public FetchStep Next(IReadOnlyList<ReplicaId>? peers, TimeSpan now)
    {
        if (nextPage is not null)
        {
            return nextPage;
        }

        if (peers is not null && peers.All(exhausted.Contains))
        {
            return new FetchStep.End(FetchOutcome.Complete);
        }

        foreach (var peer in peers ?? [])
        {
            if (!exhausted.Contains(peer) && !failedInRound.Contains(peer))
            {
                return new FetchStep.Ask(peer, FirstPageBytes);
            }
        }

        failedInRound.Clear();
        if (++failedRounds >= LeastRounds && now - progressAt >= Patience)
        {
            return new FetchStep.End(FetchOutcome.Abandoned);
        }

        return new FetchStep.Wait(backoff.Next());
    }

    /// <summary>Takes the answer to a request.</summary>
    /// <param name="asked">The request.</param>
    /// <param name="upTo">The revision at which the page was to end.</param>
    /// <param name="answer">Null if the peer did not answer, or cannot yet.</param>
    /// <param name="now">The time.</param>
    public void Hear(FetchStep.Ask asked, Revision upTo, OlderChanges? answer, TimeSpan now)
    {
        nextPage = null;
        var isProgress = answer?.Page?.After.Value < upTo.Value;
        if (isProgress)
        {
            progressAt = now;
            failedRounds = 0;
            backoff = new(FirstPause, LongestPause);
        }

        if (answer is { NextBytes: 0 })
        {
            exhausted.Add(asked.Member);
        }
        else if (answer is not null && (isProgress || answer.NextBytes > asked.MaxBytes))
        {
            nextPage = asked with { MaxBytes = answer.NextBytes };
        }
        else
        {
            failedInRound.Add(asked.Member);
        }
    }
}

/// <summary>What a fetch of watch history does next.</summary>
internal abstract record FetchStep
{
    public sealed record Ask(ReplicaId Member, int MaxBytes) : FetchStep;

    public sealed record Wait(TimeSpan Pause) : FetchStep;

    public sealed record End(FetchOutcome Outcome) : FetchStep;
}

/// <summary>Why a fetch of watch history has ended.</summary>
internal enum FetchOutcome
{
    /// <summary>No peer has older changes.</summary>
    Complete,

    /// <summary>The history has no room for older changes, or a snapshot has replaced it.</summary>
    Evicted,

    /// <summary>A peer that may have older changes did not answer.</summary>
    Abandoned,
}
