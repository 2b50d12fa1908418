using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Writes. The router may send a write several times, but the shard applies it at most once.</summary>
internal sealed partial class ShardRouter
{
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
        using var span = RequestSpans.Begin("write", shard, needsParent: hasPriority);
        var write = new ShardWrite(shard, replicas, operation, hasPriority, hasFollowerCommits, RequestSpans.ParentOf(span));
        var bytes = WriteWindow.SizeOf(OperationLimits.BytesOf(operation));
        if (hasPriority || write.IsCoordinated || !TryBeginFirst(shard, replicas, timeout, bytes, cancellationToken, out var first))
        {
            var request = NewRequest(shard, replicas, timeout, cancellationToken, bytes, hasPriority);

            // If this returns a time, the request is refused, and may be tried again after that time.
            return span.Tell(await request.EnterOrRefuseAsync().ConfigureAwait(false) is { } retryAfter
                ? new Rejected(RejectionReason.Overloaded, DescribeRefusal(shard)) { RetryAfter = retryAfter }
                : await WriteWithRetriesAsync(request, write, TakeSession(write), null).ConfigureAwait(false));
        }

        var session = sessions.Take(shard, replicas, first.SentAt);
        SessionSequence? firstSequence = null;
        Task<WriteResult>? reply = null;
        if (session.Id is not null)
        {
            firstSequence = session.NextSequence();
            reply = SendAsync(first.Call, first.Replica, write, session, firstSequence.Value);
            await lateCalls.WaitAsync(reply, cancellationToken).ConfigureAwait(false);
            if (reply is { IsCompletedSuccessfully: true, Result: Applied applied } && TryReportPrompt(first, isWrite: true))
            {
                lastWrites.Note(shard, applied);
                sessions.Return(shard, session);
                first.Admission.Leave(isWrite: true, bytes);
                return span.Tell(applied);
            }
        }

        var retrying = TakeOver(first, reply, shard, replicas, timeout, bytes, cancellationToken);
        return span.Tell(await WriteWithRetriesAsync(retrying, write, session, firstSequence).ConfigureAwait(false));
    }

    // The request has its place. "sequence" is null unless a first attempt has been sent.
    private async Task<WriteResult> WriteWithRetriesAsync(
        ShardRequest request, ShardWrite write, ShardSession session, SessionSequence? sequence)
    {
        request.IsAlone = write.IsCoordinated;
        try
        {
            while (true)
            {
                if (session.Id is null && await OpenAsync(session, request, write.HasPriority).ConfigureAwait(false) is { } rejected)
                {
                    return rejected;
                }

                request.Operation = write.Operation;
                var end = await request.RunAsync(SendCopyAsync, Verdict.OfWrite).ConfigureAwait(false);
                var outcome = end.Reply ?? end.WriteResultWithoutReply;
                if (outcome is Rejected { Reason: RejectionReason.SessionExpired })
                {
                    session.Forget();
                    sequence = null;
                }

                var action = AttemptDecision.Decide(outcome, end.MayHaveHappened);
                if (action != AttemptAction.ReopenSession || !await request.PrepareToReopenAsync().ConfigureAwait(false))
                {
                    lastWrites.Note(write.Shard, outcome);
                    var last = action == AttemptAction.Return ? outcome : request.Explain(outcome);
                    return AttemptDecision.Conclude(last, end.MayHaveHappened);
                }
            }
        }
        finally
        {
            // Leave lets the next write start, which should find this session idle.
            ReturnSession(write, session);
            request.Leave();
        }

        Task<WriteResult> SendCopyAsync(ReplicaCall call)
        {
            // All attempts carry the same number, so the shard applies the write once.
            sequence ??= session.NextSequence();
            return SendAsync(call, request.Replica, write, session, sequence.Value);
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

    private readonly record struct ShardWrite(
        ShardId Shard, IReadOnlyList<ReplicaPlace> Replicas, WriteOperation Operation, bool HasPriority, bool HasFollowerCommits,
        string? TraceParent)
    {
        public bool IsCoordinated => Operation is BatchOperation { SpansShards: true };
    }
}
