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
        var write = new ShardWrite(shard, replicas, operation, hasPriority, hasFollowerCommits, RequestSpans.ParentOf(span));
        if (hasPriority || write.IsCoordinated || !TryBeginFirst(shard, replicas, timeout, isWrite: true, cancellationToken, out var first))
        {
            var request = NewRequest(shard, replicas, timeout, cancellationToken, isWrite: true, hasPriority);

            // If this returns a time, the request is refused, and may be tried again after that time.
            return span.Tell(await request.EnterOrRefuseAsync().ConfigureAwait(false) is { } retryAfter
                ? new Rejected(RejectionReason.Overloaded, DescribeRefusal(shard)) { RetryAfter = retryAfter }
                : await WriteWithRetriesAsync(request, write, TakeSession(shard), null).ConfigureAwait(false));
        }

        var session = TakeSession(shard);
        SessionSequence? firstSequence = null;
        Task<WriteResult>? reply = null;
        if (session.Id is not null)
        {
            firstSequence = session.NextSequence();
            reply = SendAsync(first.Call, first.Replica, write, session, firstSequence.Value);
            await lateCalls.WaitAsync(reply, cancellationToken).ConfigureAwait(false);
            if (reply is { IsCompletedSuccessfully: true, Result: Applied applied } && TryReportPrompt(first))
            {
                idleSessions[shard].Add(session);
                first.Admission.Leave(isWrite: true);
                return span.Tell(applied);
            }
        }

        var retrying = TakeOver(first, reply, shard, replicas, timeout, isWrite: true, cancellationToken);
        return span.Tell(await WriteWithRetriesAsync(retrying, write, session, firstSequence).ConfigureAwait(false));
    }

    private ShardSession TakeSession(ShardId shard) => idleSessions.GetOrAdd(shard, static _ => []).TryTake(out var used) ? used : new();

    // The request has its place. "sequence" is null unless a first attempt has been sent.
    private async Task<WriteResult> WriteWithRetriesAsync(
        ShardRequest request, ShardWrite write, ShardSession session, SessionSequence? sequence)
    {
        var isCoordinated = request.IsAlone = write.IsCoordinated;
        try
        {
            var mayHaveHappened = false;
            while (true)
            {
                if (session.Id is null)
                {
                    if (await OpenAsync(session, request, write.HasPriority).ConfigureAwait(false) is { } rejected)
                    {
                        return rejected;
                    }

                    sequence = null;
                    continue;
                }

                // All attempts carry the same number, so the shard applies the write once.
                sequence ??= session.NextSequence();
                var attempt = await request
                    .SendAsync(call => SendAsync(call, request.Replica, write, session, sequence.Value), isCoordinated)
                    .ConfigureAwait(false);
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
                    return AttemptDecision.Conclude(outcome, mayHaveHappened);
                }

                if (!await request.PrepareNextAsync(action, rejection?.LeaderPlace, rejection?.RetryAfter).ConfigureAwait(false))
                {
                    return AttemptDecision.Conclude(request.Explain(outcome), mayHaveHappened);
                }
            }
        }
        finally
        {
            // Leave lets the next write start, which should find this session idle.
            idleSessions[write.Shard].Add(session);
            request.Leave();
        }
    }

    private Task<WriteResult> SendAsync(
        ReplicaCall call, ReplicaPlace leader, in ShardWrite write, ShardSession session, SessionSequence sequence)
    {
        var request = new WriteRequest(session.Id!.Value, sequence, write.Operation, call.Timeout)
        {
            SessionProof = session.Proof,
            HasPriority = write.HasPriority,
            Origin = origin,
            TraceParent = write.TraceParent,
        };
        if (write.HasFollowerCommits && !call.IsAlone && followers.Find(write.Shard, write.Replicas, leader) is { } follower)
        {
            return WriteAndAskFollowerAsync(call, ReplicaAddress.Of(write.Shard, follower), request);
        }

        return WriteHere?.Invoke(call.Batchers.Key, request) ?? call.WriteAsync(request);
    }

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

    private readonly record struct ShardWrite(
        ShardId Shard, IReadOnlyList<ReplicaPlace> Replicas, WriteOperation Operation, bool HasPriority, bool HasFollowerCommits,
        string? TraceParent)
    {
        public bool IsCoordinated => Operation is BatchOperation { SpansShards: true };
    }
}
