using System.Collections.Concurrent;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Writes. The router may send a write several times, but the shard applies it at most once.</summary>
public sealed partial class ShardRouter
{
    // The sessions that no write uses now.
    private readonly ConcurrentDictionary<ShardId, ConcurrentBag<ShardSession>> idleSessions = new();

    /// <summary>Makes a write, which is applied at most once.</summary>
    /// <param name="shard">The shard that holds the key.</param>
    /// <param name="replicas">The places of the replicas that can lead, so without witnesses.</param>
    /// <param name="operation">What to do.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="cancellationToken">Cancels the request. The outcome is then unknown: <see cref="OperationCanceledException"/>.</param>
    public Task<WriteResult> WriteAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, WriteOperation operation, TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        WriteAsync(shard, replicas, operation, timeout, hasPriority: false, cancellationToken);

    /// <summary>Makes a write, perhaps with priority. The renewal of a lease always has it.</summary>
    internal async Task<WriteResult> WriteAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, WriteOperation operation, TimeSpan timeout, bool hasPriority,
        CancellationToken cancellationToken, bool hasFollowerCommits = false)
    {
        hasPriority |= operation is KeepAliveOperation;
        using var span = RequestSpans.Begin("write", shard);
        var request = NewRequest(shard, replicas, timeout, cancellationToken, isWrite: true, hasPriority);
        var isCoordinated = request.IsAlone = operation is BatchOperation { SpansShards: true };

        // If this returns a time, the request is refused, and may be tried again after that time.
        if (await request.EnterOrRefuseAsync().ConfigureAwait(false) is { } retryAfter)
        {
            return span.Tell<WriteResult>(new Rejected(RejectionReason.Overloaded, DescribeRefusal(shard)) { RetryAfter = retryAfter });
        }

        var idle = idleSessions.GetOrAdd(shard, static _ => []);
        var session = idle.TryTake(out var used) ? used : new ShardSession();
        try
        {
            SessionSequence? sequence = null;
            var mayHaveHappened = false;
            while (true)
            {
                if (session.Id is not { } id)
                {
                    if (await OpenAsync(session, request, hasPriority).ConfigureAwait(false) is { } rejected)
                    {
                        return span.Tell(rejected);
                    }

                    sequence = null;
                    continue;
                }

                // All attempts carry the same number, so the shard applies the write once.
                sequence ??= session.NextSequence();
                var follower = hasFollowerCommits && !request.IsAlone ? followers.Find(shard, replicas, request.Replica) : null;
                var awaitedAt = follower is { } place ? ReplicaAddress.Of(shard, place) : (ReplicaAddress?)null;
                var attempt = await request.SendAsync(call => SendAsync(call, awaitedAt, new(id, sequence.Value, operation, call.Timeout)
                {
                    SessionProof = session.Proof,
                    HasPriority = hasPriority,
                    Origin = origin,
                    TraceParent = RequestSpans.ParentOf(span),
                }), isCoordinated).ConfigureAwait(false);
                var outcome = attempt.Reply ?? attempt.WriteResultWithoutReply;
                mayHaveHappened |= outcome is Unknown;
                var rejection = outcome as Rejected;
                if (rejection is { Reason: RejectionReason.SessionExpired })
                {
                    session.Forget();
                }

                if (rejection is { MustWait: true } && request.TryGoAlone())
                {
                    continue;
                }

                // A batch that is repeated in the last moment would end as Unknown.
                var action = AttemptDecision.Decide(outcome, mayHaveHappened);
                if (action == AttemptAction.Return || (isCoordinated && rejection is { MustWait: true } && request.IsShortOfTime))
                {
                    request.Served();
                    return span.Tell(AttemptDecision.Conclude(outcome, mayHaveHappened));
                }

                if (!await request.PrepareNextAsync(action, rejection?.LeaderPlace, rejection?.RetryAfter).ConfigureAwait(false))
                {
                    return span.Tell(AttemptDecision.Conclude(request.Explain(outcome), mayHaveHappened));
                }
            }
        }
        finally
        {
            // Leave lets the next write start, which should find this session idle.
            idle.Add(session);
            request.Leave();
        }
    }

    private Task<WriteResult> SendAsync(ReplicaCall call, ReplicaAddress? awaitedAt, WriteRequest write) => awaitedAt is { } follower
        ? WriteAndAskFollowerAsync(call, follower, write)
        : WriteHere?.Invoke(call.Batchers.Key, write) ?? call.WriteAsync(write);

    // Returns null if the session is open. Otherwise the caller's write was never sent. So it is rejected, and not unknown, even if the
    // shard may have opened the session.
    private static async Task<WriteResult?> OpenAsync(ShardSession session, ShardRequest request, bool hasPriority)
    {
        while (true)
        {
            var attempt = await request
                .SendAsync(call => call.Grain.OpenSessionAsync(new(call.Timeout) { HasPriority = hasPriority }).WaitAsync(call.Lost))
                .ConfigureAwait(false);
            if (attempt.Reply is { Session: { } id } reply)
            {
                session.Open(id, reply.Proof);
                return null;
            }

            var outcome = attempt.Reply?.Outcome ?? attempt.WriteResultWithoutReply;
            var rejection = outcome as Rejected;
            var action = AttemptDecision.Decide(outcome, mayHaveHappened: false);
            if (action == AttemptAction.Return
                || !await request.PrepareNextAsync(action, rejection?.LeaderPlace, rejection?.RetryAfter).ConfigureAwait(false))
            {
                return request.Explain(outcome) is Rejected rejected
                    ? AttemptDecision.Conclude(rejected, mayHaveHappened: false)
                    : new Rejected(
                        RejectionReason.Unavailable,
                        request.Explain($"cannot open a session with shard {request.Shard} within the timeout"));
            }
        }
    }
}
