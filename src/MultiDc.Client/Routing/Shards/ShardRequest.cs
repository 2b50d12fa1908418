using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>One caller's request to a shard. It knows the deadline, and makes the calls for an <see cref="AttemptLoop{T}"/>.</summary>
internal sealed partial class ShardRequest(
    ShardId shard,
    LeaderSearch search,
    IDatacenterLinks links,
    FirstReplicas firstReplicas,
    Batchers batchers,
    ShardRouterOptions options,
    TimeProvider time,
    Func<double> jitter,
    ILogger logger,
    TimeSpan timeout,
    CancellationToken cancellationToken)
{
    private long startedAt = time.GetTimestamp();
    private FirstAttempt first;
    private Task? firstReply;

    // Those of the last attempt.
    private RetryRules rules;

    public ShardId Shard => shard;

    /// <summary>Finds out whether a late leader has a successor. Null for a request that needs no leader.</summary>
    public LeaderInquiries? Inquiries { get; init; }

    /// <summary>Not null while the current replica is a follower that was chosen for a read.</summary>
    public LocalFollowers? Followers { get; set; }

    /// <summary>The replica that gets the next attempt.</summary>
    public ReplicaPlace Replica => search.Current;

    /// <summary>The write that the attempts carry. Null for a read, and while a session is opened.</summary>
    public WriteOperation? Operation { get; set; }

    /// <summary>True for a scan that may return many entries.</summary>
    public bool HasLargeReply { get; set; }

    /// <inheritdoc cref="ReplicaCall.IsAlone"/>
    public bool IsAlone { get; set; }

    /// <summary>
    /// Why there are no more attempts although time is left: this process has no connection to the leader's datacenter, or the shard does
    /// not exist any more. Null if that is not the case.
    /// </summary>
    public string? Missing { get; private set; }

    /// <summary>The reason of a request that no replica has served.</summary>
    public RejectionReason UnservedReason { get; private set; } = RejectionReason.Unavailable;

    /// <summary>Cancelled when the router ends.</summary>
    public CancellationToken Ended { get; init; }

    /// <summary>See <see cref="ShardRouter.Through"/>.</summary>
    public Func<IReplicaGrain, IReplicaGrain>? Through { get; init; }

    /// <summary>See <see cref="ShardRouter.DoubtPlaces"/>.</summary>
    public Func<ShardId, IReadOnlyList<ReplicaPlace>?>? DoubtPlaces { get; init; }

    /// <summary>The remaining time. If the time limit is infinite, the longest time that timers accept.</summary>
    public TimeSpan Remaining => WaitTime.Finite(WaitTime.Left(timeout, time.GetElapsedTime(startedAt)));

    /// <summary>The time since the request began.</summary>
    public TimeSpan Elapsed => time.GetElapsedTime(startedAt);

    /// <summary>How much longer a reply is accepted.</summary>
    public TimeSpan UntilLastReply => WaitTime.Finite(timeout) + RetryRules.ReplyAllowance - Elapsed;

    private bool IsCoordinated => Operation is BatchOperation { SpansShards: true };

    /// <summary>Inherits the place and the start of a first attempt. The next <see cref="RunAsync"/> waits for its reply.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="reply">Null if nothing was sent.</param>
    public void TakeOver(in FirstAttempt attempt, Task? reply)
    {
        hasPlace = true;
        startedAt = attempt.SentAt;
        first = attempt;
        firstReply = reply;
        search.BeginAt(attempt.Replica);
    }

    /// <summary>Makes attempts until one is decisive, or no time is left.</summary>
    public Task<RequestEnd<TReply>> RunAsync<TReply>(Func<ReplicaCall, Task<TReply>> send, Func<TReply, Verdict> judge)
        where TReply : class
    {
        OpenAttempt? sent = null;
        if (firstReply is not null)
        {
            rules = RulesOf(first.Call.Link!);
            sent = Track(firstReply, first.Call.Link!, wasUp: true, TimeSpan.Zero, earlierCopies: 0, first.Call.Lost);
            firstReply = null;
        }

        return new AttemptLoop<TReply>(this, send, judge).RunAsync(sent);
    }

    /// <summary>Sends a copy to the current replica. Null if there is no connection, so that nothing was sent.</summary>
    public OpenAttempt? TrySend(Func<ReplicaCall, Task> send, int earlierCopies)
    {
        var batcher = batchers.Of(ReplicaAddress.Of(shard, Replica));
        if (!links.TryGetLink(Replica.Datacenter, out var link) || !link.TryGetGrain<IReplicaGrain>(batcher.Key, out var grain))
        {
            return null;
        }

        rules = RulesOf(link);
        var sentAt = Elapsed;
        var call = new ReplicaCall(
            Through?.Invoke(grain) ?? grain, batcher, rules.CallTimeout(Remaining), Through is null ? link : null, link.Lost)
        {
            IsAlone = IsAlone,
            AllowsFollower = Followers is not null,
        };
        Task reply;
        try
        {
            reply = send(call);
        }
        catch (Exception exception)
        {
            reply = Task.FromException(exception);
        }

        return Track(reply, link, link.IsUp, sentAt, earlierCopies, call.Lost);
    }

    /// <summary>Waits for a task, if any, but not beyond the given time or the deadline. The caller ignores how the wait ends.</summary>
    public Task WaitAsync(Task? task, TimeSpan longest)
    {
        // Timers round down to whole milliseconds.
        var milliseconds = Math.Ceiling(Math.Min(longest.TotalMilliseconds, UntilLastReply.TotalMilliseconds));
        var wait = TimeSpan.FromMilliseconds(Math.Max(0, milliseconds));
        return task?.WaitAsync(wait, time, cancellationToken) ?? Task.Delay(wait, time, cancellationToken);
    }

    /// <summary>Logs and describes a failed call. Whatever the reason is, the replica may have received the request.</summary>
    public string NoteFailure(OpenAttempt attempt)
    {
        var exception = attempt.Reply.Exception?.InnerException;
        var reason = attempt.Lost.IsCancellationRequested || exception is null ? "the connection was closed" : exception.Message;
        LogAttemptFailed(logger, shard, attempt.Replica, reason);
        if (exception is TimeoutException && Remaining > TimeSpan.Zero && !attempt.HasLostRoute)
        {
            NoteUnanswered(attempt);
        }

        return $"the replica in {attempt.Replica} did not answer: {reason}";
    }

    public string DescribeNotConnected() =>
        LinkTrouble.DescribeNotConnected(Replica.Datacenter, links.TryGetLink(Replica.Datacenter, out var link) ? link : null);

    /// <summary>Replaces a rejection by the reason in <see cref="Missing"/>, if there is one.</summary>
    public WriteResult Explain(WriteResult outcome) => outcome switch
    {
        Rejected when Missing is { } missing => new Rejected(UnservedReason, missing),
        Rejected { Reason: RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.Unavailable } rejected =>
            rejected with { Detail = Explain(rejected.Detail) },
        Unknown unknown => unknown with { Detail = Explain(unknown.Detail) },
        _ => outcome,
    };

    /// <summary>The last attempt names one datacenter. If several are down, that is the more likely cause.</summary>
    public string Explain(string lastProblem) => search.Down.Distinct().Order().ToArray() is [_, _, ..] down
        ? $"datacenters {string.Join(", ", down[..^1])} and {down[^1]} cannot be reached, and shard {shard} needs a majority of its "
            + $"replicas. The last attempt: {lastProblem}"
        : lastProblem;

    public void ThrowIfStopped()
    {
        cancellationToken.ThrowIfCancellationRequested();
        ThrowIfEnded();
    }

    private RetryRules RulesOf(IDatacenterLink link)
    {
        var roundTrip = link.RoundTripTime.GetValueOrDefault();
        if (Followers is not null && (firstReplicas.Get(shard) ?? search.Other) is { } leader
            && links.TryGetLink(leader.Datacenter, out var toLeader))
        {
            roundTrip += toLeader.RoundTripTime.GetValueOrDefault();
        }

        return new(options.AttemptTimeout, roundTrip);
    }

    private OpenAttempt Track(Task reply, IDatacenterLink link, bool wasUp, TimeSpan sentAt, int earlierCopies, CancellationToken lost)
    {
        // A large message may still be in transit, and a copy would only delay it. A copy of a batch over several shards cannot join the
        // original, and would compete with it for the keys.
        var isCostly = HasLargeReply || Bytes >= ReplicaCall.LargeWriteBytes || IsCoordinated;
        var expected = isCostly ? RetryRules.LongestCall : TypicalDuration;
        return new()
        {
            Replica = Replica,
            Reply = reply,
            Link = link,
            Lost = lost,
            WasUp = wasUp,
            IsAtFollower = Followers is not null,
            IsCostly = isCostly,
            Rules = rules,
            SentAt = sentAt,
            WriteBytesInProgress = Admission?.WriteBytesInProgress ?? 0,
            ResendAt = sentAt + rules.ResendAfter(earlierCopies, expected),
        };
    }

    // The outcome of a write in progress is then unknown, as with any exception.
    private void ThrowIfEnded() => ObjectDisposedException.ThrowIf(Ended.IsCancellationRequested, typeof(ShardRouter));

    [LoggerMessage(3010, LogLevel.Debug, "Shard {Shard}: the replica in {Replica} did not answer: {Reason}")]
    private static partial void LogAttemptFailed(ILogger logger, ShardId shard, ReplicaPlace replica, string reason);
}
