using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;
using MultiDc.Storage;

namespace MultiDc.Server.Serving;

/// <summary>Writes and linearizable reads of clients, one at a time or several together.</summary>
internal sealed class ClientRequests(
    ReplicaAddress address, ReplicaActivation activation, RingView policies, TimeProvider time, SiloMetrics metrics,
    LeaseOwners owners)
{
    // A reply is one message, and delays those behind it.
    private const int MaxReadsOfCall = 256;
    private const long MaxReplyBytesOfPart = 128 * 1024;

    // With a lease, a part is read again if the state changes meanwhile. Without a lease, the pump reads it, and other requests wait. So
    // parts are small.
    private const int ReadsOfPart = 32;

    private static readonly ReadRejected Reopened = new(RejectionReason.NotReady, "the replica was opened again, with an older state");
    private static readonly TimeSpan ShortestHold = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan SizeRetryAfter = TimeSpan.FromMilliseconds(20);
    private static readonly ReadRejected Late = new(RejectionReason.Overloaded, "it waited longer here than its caller did");

    private readonly FollowerCommits followerCommits = new(address.Shard, policies, time);

    private ReplicaPump? Pump => activation.Running?.Pump;

    // A request that a transaction holds up for this long is told so, and comes back. Otherwise its client would take the silence for
    // overload, and let it keep a place that requests for other keys need. A healthy transaction ends within a few commits.
    private TimeSpan Hold => 4 * Pump?.TypicalCommit is { } commits && commits > ShortestHold ? commits : ShortestHold;

    // These rejections are immediate. Measured, they would make the latencies look better than they are.
    private static bool IsAnswer(WriteResult result) => result is not Rejected
    {
        Reason: RejectionReason.Overloaded or RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.Unavailable,
    };

    // A follower that names the leader has not failed.
    private static bool IsFailure(RejectionReason reason, DatacenterId? leader) =>
        reason is RejectionReason.Overloaded or RejectionReason.NotReady or RejectionReason.Unavailable
        || (reason == RejectionReason.NotLeader && leader is null);

    private static bool IsFailure(WriteResult result) =>
        result is Unknown || (result is Rejected { MustWait: false } no && IsFailure(no.Reason, no.Leader));

    private void CountFailures(int count)
    {
        if (count > 0 && !Names.IsSystemKeyspace(address.Shard.Keyspace))
        {
            metrics.Failed(count);
        }
    }

    // Leases and membership have priority. Every datacenter renews them, wherever the users are.
    private void CountOrigin(uint origin, int count, bool hasPriority)
    {
        if (count > 0 && !hasPriority)
        {
            metrics.Origins.Add(address.Shard.Keyspace, origin, count);
        }
    }

    // What silos ask the system's own shards is no traffic of clients.
    private bool CountsRequests => Pump is { Status.Role: RaftRole.Leader } && !Names.IsSystemKeyspace(address.Shard.Keyspace);

    private Rejected NotServed => new(activation.NotServed.Reason, activation.NotServed.Detail);

    public async Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request)
    {
        var left = await WaitForLeaderAsync(request.Timeout, isWrite: true, mayPause: false);
        var reply = activation.Running is { } replica
            ? await replica.Transactions.OpenSessionAsync(left, request.HasPriority, request.OpeningId)
            : new(null, NotServed);
        CountFailures(IsFailure(reply.Outcome) ? 1 : 0);
        return reply;
    }

    public async Task<WriteResult> WriteAsync(WriteRequest request)
    {
        if (FollowerCommits.OnlyAwaits(request))
        {
            return (await FollowerCommits.AwaitAsync(Pump, [request]))[0];
        }

        // Wait first: only a leader knows whether the shard is full.
        var startedAt = time.GetTimestamp();
        var left = await WaitForLeaderAsync(request.Timeout, isWrite: true, MayPause(request));
        if (followerCommits.MayOverestimateSize(Pump) && ExceedsQuota(request))
        {
            left = await followerCommits.CatchUpAsync(Pump, left);
        }

        if (RefusalOf(request) is { } refusal)
        {
            CountFailures(IsFailure(refusal) ? 1 : 0);
            return refusal;
        }

        var writing = activation.Running?.Transactions.WriteAsync(
            CommandOf(request, request.Ticket), isAlone: true, left, TraceOf(request), HasPriority(request), Hold);
        followerCommits.Offer(Pump, [request]);
        var result = writing is null ? NotServed : await writing;
        if (CountsRequests && IsAnswer(result) && request.Operation is not TransactionStep)
        {
            metrics.AnsweredWrites(1, time.GetElapsedTime(startedAt));
            CountOrigin(request.Origin, 1, HasPriority(request));
        }

        CountFailures(IsFailure(result) || result is Rejected { MustWait: true } ? 1 : 0);
        return result;
    }

    public async Task<WriteManyReply> WriteManyAsync(WriteManyRequest request)
    {
        var writes = request.Writes;
        if (writes.Length == 0)
        {
            return new([]);
        }

        if (Array.TrueForAll(writes, FollowerCommits.OnlyAwaits))
        {
            return new(await FollowerCommits.AwaitAsync(Pump, writes));
        }

        var startedAt = time.GetTimestamp();
        var shortest = writes.Min(static write => write.Timeout);
        var waited = shortest - await WaitForLeaderAsync(shortest, isWrite: true, MayPause(writes[0]));
        if (followerCommits.MayOverestimateSize(Pump) && Array.Exists(writes, ExceedsQuota))
        {
            waited = shortest - await followerCommits.CatchUpAsync(Pump, shortest - waited);
        }

        var decisions = new WriteDecisions(writes.Length);
        var refusals = Array.ConvertAll(writes, RefusalInSharedCall);
        var commands = writes.Where((_, i) => refusals[i] is null).Select(write => CommandOf(write, request.Ticket)).ToArray();
        var payloads = KeyValueCommandCodec.Encode(commands);
        var target = Pump;
        for (var (i, next) = (0, 0); i < writes.Length; i++)
        {
            if (refusals[i] is { } refusal)
            {
                decisions.Decide(i, refusal);
            }
            else if (target is null)
            {
                decisions.Decide(i, NotServed);
            }
            else
            {
                target.Propose(
                    payloads[next], writes[i].Timeout - waited, decisions, i, TraceOf(writes[i]), HasPriority(writes[i]), commands[next]);
                next++;
            }
        }

        followerCommits.Offer(target, writes);
        try
        {
            await decisions.All.WaitAsync(writes.Max(static write => write.Timeout) - waited, time);
        }
        catch (TimeoutException)
        {
            // The writes that are not decided yet get this as their result.
        }

        WriteResult[] results = [.. writes.Select((write, i) => decisions.Of(i) ?? ShardTransactions.NotCommittedWithin(write.Timeout))];
        if (CountsRequests && writes[0].Operation is not TransactionStep)
        {
            var answered = results.Count(IsAnswer);
            metrics.AnsweredWrites(answered, time.GetElapsedTime(startedAt));
            CountOrigin(writes[0].Origin, answered, HasPriority(writes[0]));
        }

        CountFailures(results.Count(IsFailure));
        return new([.. results]);
    }

    /// <summary>Serves the driver of a split.</summary>
    public Task<ScanReply> SplitAsync(SplitRequest request, TimeSpan timeout) => Pump is { } pump
        ? new ShardSplits(pump, time).ServeAsync(request, timeout)
        : Task.FromResult(new ScanReply([], false, activation.NotServed));

    public async Task<ScanReply> ScanAsync(ScanRequest request)
    {
        activation.Running?.Transactions.Reads.PauseOrResume(request);
        var pump = Pump;
        var first = await ReadAsync(
            (held, state) => held.ScanAsync(state, request),
            static rejected => new ScanReply([], false, rejected),
            (held, page, left) => held.WaitIfPageIsHeldAsync(page, request, left),
            request.Timeout,
            request.HasPriority,
            request.AllowsFollower);
        if (first.Rejection is null && CountsRequests)
        {
            CountOrigin(request.Origin, 1, request.HasPriority);
        }

        // Not on the grain's turns, which the shard's other requests need. A later opening may have an older state.
        return request.CountsOnly && pump is not null && pump == Pump
            ? await Task.Run(() => new KeyCounter(pump, time).CountOnAsync(request, first))
            : first;
    }

    public async Task<ReadResult> ReadAsync(Grains.ReadRequest request) =>
        RefusalOfKey(request.Key.Span) ?? (await ReadPartAsync([request], mayWait: true).ConfigureAwait(false))[0];

    public async Task<ReadManyReply> ReadManyAsync(ReadManyRequest request)
    {
        if (request.Reads.Length is > 0 and <= ReadsOfPart)
        {
            return new(await ReadPartAsync(request.Reads, request.MayWait));
        }

        var parts = request.Reads.Take(MaxReadsOfCall).Chunk(ReadsOfPart)
            .Select(reads => (reads.Length, Reading: ReadPartAsync(reads, request.MayWait))).ToArray();
        var results = new List<ReadResult>(request.Reads.Length);
        foreach (var (length, reading) in parts)
        {
            var read = await reading;
            results.AddRange(read);
            if (read.Length < length)
            {
                // A reply contains only the first reads.
                break;
            }
        }

        return new([.. results]);
    }

    // Reads at least one key, and stops after the entry that reaches MaxReplyBytesOfPart.
    private Task<ReadResult[]> ReadPartAsync(Grains.ReadRequest[] reads, bool mayWait)
    {
        var misplaced = Array.ConvertAll(reads, read => RefusalOfKey(read.Key.Span));
        if (Array.TrueForAll(misplaced, static refusal => refusal is { Reason: RejectionReason.NotReady }))
        {
            return Task.FromResult<ReadResult[]>([.. misplaced!]);
        }

        var reached = FindReachedMinimum(reads);
        var isUnconfirmed = reached is not null
            || (Array.TrueForAll(reads, static read => read.MayBeStale) && Pump is { MayReadUnconfirmed: true });
        var staleness = isUnconfirmed ? (TimeSpan?)null : TimeSpan.Zero;
        var level = reached is null ? ReadLevelKind.Linearizable : ReadLevelKind.Session;
        return ReadAsync<ReadResult[]>(
            async (held, state) =>
            {
                if (state.Applied.Value < reached)
                {
                    return [.. Enumerable.Repeat(Reopened, reads.Length)];
                }

                var (results, bytes, count) = (new ReadResult[reads.Length], 0L, 0);
                for (; count < reads.Length && bytes < MaxReplyBytesOfPart; count++)
                {
                    results[count] = misplaced[count]
                        ?? await held.GetAsync(state, reads[count].Key, staleness, address.Datacenter, level);
                    bytes += BytesOf(results[count]);
                }

                return count == results.Length ? results : results[..count];
            },
            rejected => [.. Enumerable.Repeat(rejected, reads.Length)],
            mayWait ? (held, results, left) => WaitIfHeldAsync(held, reads, results, staleness, level, left) : null,
            reads.Max(static read => read.Timeout),
            Array.TrueForAll(reads, static read => read.HasPriority),
            Array.Exists(reads, static read => read.AllowsFollower),
            reads,
            isUnconfirmed);
    }

    // Null unless all reads accept the replica's own state. A client that has not asked for a follower would take it for the leader.
    private ulong? FindReachedMinimum(Grains.ReadRequest[] reads)
    {
        if (!Array.TrueForAll(reads, static read => read.AtLeast is not null) || Pump?.Status is not { } status
            || (status.Role != RaftRole.Leader && !Array.TrueForAll(reads, static read => read.AllowsFollower)))
        {
            return null;
        }

        var minimum = reads.Max(static read => read.AtLeast);
        return minimum <= status.Applied.Value ? minimum : null;
    }

    private static long BytesOf(ReadResult result) =>
        (result as ReadServed)?.Entry is { } entry ? entry.Key.Length + entry.Value.Length : 0;

    private async ValueTask<ReadResult[]> WaitIfHeldAsync(
        HeldReads held, Grains.ReadRequest[] reads, ReadResult[] results, TimeSpan? staleness, ReadLevelKind level, TimeSpan left)
    {
        var (limit, bytes, count) = (new TimeLimit(time, left), 0L, 0);
        for (; count < results.Length && bytes < MaxReplyBytesOfPart; count++)
        {
            results[count] = await held.WaitIfHeldAsync(
                results[count], reads[count].Key, staleness, address.Datacenter, level, limit.Left);
            bytes += BytesOf(results[count]);
        }

        return results[..count];
    }

    private bool MayPause(WriteRequest request) => request.Operation is not TransactionStep
        && !(request.Operation is KeepAliveOperation && Pump?.Split.State.Phase == ShardPhase.Sealed);

    // Returns the rest of the time limit.
    private ValueTask<TimeSpan> WaitForLeaderAsync(TimeSpan timeout, bool isWrite, bool mayPause = true) =>
        mayPause && activation.Running is { Pump: { Split.Pause: { } pause, Status.Role: RaftRole.Leader } } paused
        && (isWrite || paused.Pump.Split.Refusal is not null)
            ? paused.Transactions.WaitForSplitAsync(pause, timeout)
            : activation.Running?.LeaderChange.WaitAsync(timeout, isWrite) ?? new(timeout);

    private WriteCommand CommandOf(WriteRequest request, byte[]? ticket) =>
        new(request.Session, request.Sequence, WithGrant(request.Operation, ticket))
        {
            ClockMilliseconds = KeyExpiry.IsUsedBy(request.Operation.Content) ? 0 : null,
        };

    /// <summary>The operation as a leader logs it in a system without permissions.</summary>
    public static WriteOperation WithGrant(WriteOperation operation) =>
        NewLease.FindGrant(operation) is { } grant ? (BatchOperation)operation with { Grant = grant } : operation;

    private WriteOperation WithGrant(WriteOperation operation, byte[]? ticket)
    {
        if (operation is GrantLeaseOperation grant)
        {
            return owners.WithOwner(grant, address.Shard, ticket);
        }

        return NewLease.FindGrant(operation) is { } asked
            ? (BatchOperation)operation with { Grant = owners.WithOwner(asked, address.Shard, ticket) }
            : operation;
    }

    // An application that renews its leases itself may not mark the renewals.
    private static bool HasPriority(WriteRequest request) => request.HasPriority || request.Operation is KeepAliveOperation;

    private WriteTrace? TraceOf(WriteRequest request) => WriteTrace.Begin(request.TraceParent, address, time);

    private bool ExceedsQuota(WriteRequest request) => RefusalOfContent(request) is { Reason: RejectionReason.QuotaExceeded };

    private Rejected? RefusalInSharedCall(WriteRequest request) => RefusalOf(request)
        ?? (activation.Running is { } here ? ShardTransactions.RefusalInSharedCall(here.Transactions.Route(request.Operation)) : null);

    private Rejected? RefusalOf(WriteRequest request) => RefusalOfContent(request) ?? Pump?.Admission.Admit(request, HasPriority(request));

    private Rejected? RefusalOfContent(WriteRequest request) => request.Operation switch
    {
        // Until its first import, a child's log would take it.
        _ when Pump is { Split.State.Phase: ShardPhase.Closed, Status.Role: RaftRole.Leader } =>
            new(RejectionReason.NotReady, "a split has not opened the shard yet"),
        FinishOperation or AskOperation => null,
        PrepareOperation prepare => RefusalOf(prepare.WithoutLock()),
        var operation => RefusalOf(operation?.Content!) ?? RefusalByRestore(operation!),
    };

    // A transaction that was admitted before the keyspace closed must be able to end.
    private Rejected? RefusalByRestore(WriteOperation operation) =>
        operation is TransactionStep ? null : RestoreGate.FindRefusal(policies.FindGroup(address.Shard.Keyspace), operation.Content);

    private Rejected? RefusalOf(WriteOperation operation)
    {
        if ((OperationLimits.DescribeProblem(operation) ?? policies.DescribeProblem(address.Shard.Keyspace, operation)) is { } problem)
        {
            return new(RejectionReason.InvalidArgument, problem);
        }

        if (operation.UsesPrefixes && policies.FindGroup(address.Shard.Keyspace) is null)
        {
            return new(RejectionReason.NotReady, "this silo does not know yet whether the keyspace has a single shard");
        }

        return RefusalByQuota(operation);
    }

    // "wait" completes a reply that has met a transaction, and returns any other as it is.
    private async Task<TReply> ReadAsync<TReply>(
        Func<HeldReads, IReplicaState, ValueTask<TReply>> read, Func<ReadRejected, TReply> refuse,
        Func<HeldReads, TReply, TimeSpan, ValueTask<TReply>>? wait, TimeSpan timeout, bool hasPriority, bool asksFollower,
        Grains.ReadRequest[]? gets = null, bool isUnconfirmed = false)
    {
        var (startedAt, isRefused) = (time.GetTimestamp(), false);
        var left = await WaitForLeaderAsync(timeout, isWrite: false);
        if (activation.Running is not { Pump: var target, Transactions.Reads: var held })
        {
            return Fail(activation.NotServed);
        }

        if (target.IsDegradedFollower)
        {
            // The pump has not seen this request. An idle group would not notice the loss of its leader.
            target.Wake();
            return Fail(ReadRejected.By(RejectionReason.NotLeader, "this follower's silo is degraded", target.Status.Leader?.Seat()));
        }

        try
        {
            if (gets is not null && target.ReadsFromDisk && (asksFollower || target.Status.Role == RaftRole.Leader))
            {
                var reading = target.ReadAheadAsync(gets.Select(static get => get.Key), MaxReplyBytesOfPart);
                await reading.WaitAsync(left, time)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                left = timeout - time.GetElapsedTime(startedAt);
                if (!reading.IsCompleted || left <= TimeSpan.Zero)
                {
                    return Fail(new(RejectionReason.Unavailable, $"the disk was not read within {timeout.TotalMilliseconds:0} ms"));
                }
            }

            var reply = await (isUnconfirmed
                ? target.ReadOwnStateAsync(
                    state => time.GetElapsedTime(startedAt) < timeout ? read(held, state) : new(refuse(Late)), Refuse, mayBeRewound: true)
                : target.ReadAsync(state => read(held, state), Refuse, left, hasPriority, asksFollower)).WaitAsync(left, time);
            if (wait is null)
            {
                return reply;
            }

            // A scan waits as long as it may, because new transactions would enter its range between two attempts.
            left = timeout - time.GetElapsedTime(startedAt);
            return await wait(held, reply, gets is null || left < Hold ? left : Hold);
        }
        catch (TimeoutException)
        {
            return Fail(new(RejectionReason.Unavailable, $"the leadership was not confirmed within {timeout.TotalMilliseconds:0} ms"));
        }
        finally
        {
            if (!isRefused && (asksFollower || CountsRequests))
            {
                metrics.AnsweredReads(gets?.Length ?? 1, time.GetElapsedTime(startedAt));
                CountOrigin(gets?[0].Origin ?? 0, gets?.Length ?? 0, hasPriority);
            }
        }

        TReply Refuse(ReadRejected rejected)
        {
            isRefused = true;
            return Fail(rejected);
        }

        TReply Fail(ReadRejected rejected)
        {
            CountFailures(IsFailure(rejected.Reason, rejected.Leader) ? gets?.Length ?? 1 : 0);
            return refuse(rejected);
        }
    }

    public async Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request)
    {
        var left = await WaitForLeaderAsync(request.Timeout, isWrite: false);
        if (Pump is not { } target)
        {
            return new(null, activation.NotServed);
        }

        try
        {
            return await target.ReadLeaseAsync(request.Lease).WaitAsync(left, time);
        }
        catch (TimeoutException)
        {
            return new(null, new(RejectionReason.Unavailable, $"the leadership was not confirmed within {request.Timeout.TotalMilliseconds:0} ms"));
        }
    }

    public ReadRejected? RefusalByRestore(ReadOnlySpan<byte> keyOrPrefix) =>
        RestoreGate.FindRefusal(policies.FindGroup(address.Shard.Keyspace), keyOrPrefix);

    public ReadRejected? RefusalByRestore(ScanRequest scan) => RestoreGate.FindRefusal(policies.FindGroup(address.Shard.Keyspace), scan);

    public ReadRejected? RefusalOfKey(ReadOnlySpan<byte> key) => RefusalByRestore(key) ?? DescribeOtherShard(key);

    // A client that looks for a key in the wrong shard must not be told that the key is absent.
    private ReadRejected? DescribeOtherShard(ReadOnlySpan<byte> key) => Pump is { Range: { Hashes: null } range } && !range.Contains(key)
        ? new(RejectionReason.WrongShard, $"shard {address.Shard} has {range}")
        : null;

    private Rejected? RefusalByQuota(WriteOperation operation)
    {
        if (Pump is not { Status: { Role: RaftRole.Leader, Term: var term }, Size.MaxBytes: { } max } leader
            || !leader.Split.State.IsServing || !MayGrow(operation))
        {
            return null;
        }

        if (leader.Size.FindUsedBytes(term, max) is not { } used)
        {
            return new(RejectionReason.Overloaded, $"shard {address.Shard} has a quota, and its new leader does not know its size yet")
            {
                RetryAfter = SizeRetryAfter,
            };
        }

        // Each shard checks its own part.
        var own = operation is BatchOperation { SpansShards: true } batch
            ? PartIn(leader.Range, batch)
            : operation;
        return DescribeOverQuota(address.Shard, own, used, max) is { } full ? new(RejectionReason.QuotaExceeded, full) : null;

        static BatchOperation PartIn(MultiDc.Ring.KeyRange range, BatchOperation batch) =>
            batch with { Then = batch.Then.RemoveAll(step => !range.Contains(step.Key.Span)) };
    }

    /// <summary>Why a shard that has this many bytes refuses the operation. Null if it does not.</summary>
    public static string? DescribeOverQuota(ShardId shard, WriteOperation operation, long used, long? max) =>
        used >= max && MayGrow(operation)
            ? $"shard {shard} is full: it has {used} bytes of keys and values, and the limit is {max}. "
                + "Delete keys, or raise the limit (keyspace alter --max-shard-bytes)"
            : null;

    // Replacing a value by a smaller one would also make room, but that is known only when it is applied.
    private static bool MayGrow(WriteOperation operation) => operation switch
    {
        PutOperation put => !RunningSiloRecords.Contains(put),
        CompareAndSetOperation or AddOperation or AppendOperation or MaxOperation or PatchOperation => true,
        BatchOperation batch => batch.Then.Concat(batch.Else).Any(MayGrow),
        _ => false,
    };
}
