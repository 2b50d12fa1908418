using System.Diagnostics;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>Linearizable reads by the shard's leader. If that is far, the local follower reads keys and pages instead.</summary>
internal sealed partial class ShardRouter
{
    /// <summary>Reads one key, linearizably.</summary>
    public Task<ReadResult> ReadAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        ReadAsync(shard, replicas, key, timeout, hasPriority: false, cancellationToken);

    /// <summary>Reads one key, linearizably, and perhaps with priority.</summary>
    internal Task<ReadResult> ReadAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, TimeSpan timeout, bool hasPriority,
        CancellationToken cancellationToken, bool mayBeStale = false) =>
        GetAsync(shard, replicas, new(key, hasPriority, mayBeStale), WaitTime.Require(timeout), cancellationToken);

    /// <summary>Reads one key like a linearizable get, but a replica that has applied the revision needs no confirmation.</summary>
    internal Task<ReadResult> ReadSinceAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, Revision minimum, TimeSpan timeout, bool hasPriority,
        CancellationToken cancellationToken) =>
        GetAsync(shard, replicas, new(key, hasPriority, AtLeast: minimum), WaitTime.Require(timeout), cancellationToken);

    /// <summary>Reads one page of a shard, linearizably.</summary>
    /// <remarks>The request's own timeout is ignored. The replica gets the remaining part of <paramref name="timeout"/>.</remarks>
    public Task<ScanReply> ScanAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ScanRequest page, TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        if (page.Prefix.Length > KeyLimits.MaxKeyBytes)
        {
            var problem = $"the prefix has {page.Prefix.Length} bytes; keys have at most {KeyLimits.MaxKeyBytes}";
            return Task.FromResult<ScanReply>(new([], false, new(RejectionReason.InvalidArgument, problem)));
        }

        page = page.WithShortBounds();
        var follower = page is { AllowsFollower: true, HasPriority: false }
            ? followers.Find(shard, replicas, leaders.Get(shard), isScan: true)
            : null;
        var request = page.MayBeStale
            ? NewNearRequest(shard, replicas, timeout, cancellationToken)
            : NewRequest(shard, replicas, timeout, cancellationToken, hasPriority: page.HasPriority, follower: follower);
        request.IsScan = true;
        request.HasLargeReply = !page.HasPriority && !page.CountsOnly;
        return ReadFromLeaderAsync<ScanReply>(
            request,
            call => call.Grain.ScanAsync(page with { Timeout = call.Timeout, Origin = origin, AllowsFollower = call.AllowsFollower })
                .WaitAsync(call.Lost),
            static rejection => new([], false, rejection));
    }

    /// <summary>Reads a lease of a shard, linearizably.</summary>
    public Task<LeaseReply> ReadLeaseAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, LeaseId lease, TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        ReadFromLeaderAsync<LeaseReply>(
            NewRequest(shard, replicas, timeout, cancellationToken),
            call => call.Grain.ReadLeaseAsync(new(lease, call.Timeout)).WaitAsync(call.Lost),
            static rejection => new(null, rejection));

    /// <summary>Reads several keys of a shard in one request, each linearizably. A large reply has only the first results.</summary>
    internal Task<ReadManyReply> ReadManyAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken) =>
        ReadFromLeaderAsync<ReadManyReply>(
            NewGet(shard, replicas, timeout, hasPriority: false, cancellationToken),
            call => call.Grain.ReadManyAsync(
                new(Array.ConvertAll(keys, key => GetOf(call, shard, new(key, MayBeStale: mayBeStale))))
                {
                    MayWait = call.IsAlone || !call.AllowsFollower,
                }).WaitAsync(call.Lost),
            static rejection => new([rejection]));

    /// <summary>Reads the next changes of a key from the replica that serves gets, which has what they saw. It waits for none.</summary>
    internal Task<WatchReply> ReadChangesAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, Revision after, TimeSpan maxStaleness,
        TimeSpan timeout, CancellationToken cancellationToken) =>
        ReadFromLeaderAsync<WatchReply>(
            NewGet(shard, replicas, timeout, hasPriority: false, cancellationToken),
            call => call.Grain.WatchAsync(
                new(WatchFilter.Key(key) with { MayLag = true }, after, 1, maxStaleness, TimeSpan.Zero, call.Timeout) { Ticket = [] })
                .WaitAsync(call.Lost),
            rejection => new([], after, null, rejection));

    private async Task<ReadResult> GetAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, KeyRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var span = RequestSpans.Begin("read", shard, needsParent: read.HasPriority);
        var way = read is { AtLeast: null, MayBeStale: false } ? batchers : unconfirmedBatchers;
        if (read.HasPriority || !TryBeginFirst(shard, replicas, timeout, writeBytes: 0, cancellationToken, out var first, way))
        {
            var get = NewGet(shard, replicas, timeout, read.HasPriority, cancellationToken, way);
            return span.Tell(await GetWithRetriesAsync(get, read).ConfigureAwait(false));
        }

        var reply = first.Call.ReadAsync(GetOf(first.Call, shard, read));
        await lateCalls.WaitAsync(reply, cancellationToken).ConfigureAwait(false);
        if (reply is { IsCompletedSuccessfully: true, Result: ReadServed served } && TryReportPrompt(first, isWrite: false))
        {
            first.Admission.Leave(isWrite: false);
            if (first.Call.AllowsFollower)
            {
                followers.NoteAnswer(isWrite: false);
            }

            return span.Tell(served);
        }

        var request = TakeOver(first, reply, shard, replicas, timeout, writeBytes: 0, cancellationToken);
        return span.Tell(await GetWithRetriesAsync(request, read).ConfigureAwait(false));
    }

    private Task<ReadResult> GetWithRetriesAsync(ShardRequest request, KeyRead read) =>
        ReadFromLeaderAsync<ReadResult>(
            request, call => call.ReadAsync(GetOf(call, request.Shard, read)), static rejection => rejection, hasSpan: true);

    // Leases and membership, which have priority, must not depend on a second replica.
    private ShardRequest NewGet(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, bool hasPriority, CancellationToken cancellationToken,
        Batchers? way = null)
    {
        var follower = hasPriority ? null : followers.Find(shard, replicas, leaders.Get(shard));
        return NewRequest(shard, replicas, timeout, cancellationToken, writeBytes: 0, hasPriority, follower, way: way);
    }

    private ReadRequest GetOf(ReplicaCall call, ShardId shard, KeyRead read) => new(read.Key, call.Timeout)
    {
        HasPriority = read.HasPriority,
        Origin = origin,
        MayBeStale = read.MayBeStale,

        // A transaction checks its reads later, but one that missed this client's own write would always have to run again.
        AtLeast = read.MayBeStale && call.AllowsFollower ? lastWrites.Of(shard) : read.AtLeast?.Value,
        AllowsFollower = call.AllowsFollower,
    };

    // "refuse" wraps a rejection in a reply.
    private async Task<TReply> ReadFromLeaderAsync<TReply>(
        ShardRequest request, Func<ReplicaCall, Task<TReply>> send, Func<ReadRejected, TReply> refuse, bool hasSpan = false)
        where TReply : class
    {
        using var span = hasSpan ? null : RequestSpans.Begin("read", request.Shard, needsParent: request.IsScan);

        // If this returns a time, the request is refused, and may be tried again after that time.
        if (await request.EnterOrRefuseAsync().ConfigureAwait(false) is { } retryAfter)
        {
            return span.Tell(refuse(new(RejectionReason.Overloaded, DescribeRefusal(request.Shard)) { RetryAfter = retryAfter }));
        }

        try
        {
            var end = await request.RunAsync(send, static reply => Verdict.OfLeaderRead(RejectionOf(reply))).ConfigureAwait(false);
            var last = end.Reply ?? refuse(end.ReadResultWithoutReply);
            if (RejectionOf(last) is { } rejection && Verdict.OfLeaderRead(rejection).Action == AttemptAction.TryNext
                && !RestoreGate.IsClosed(rejection))
            {
                var detail = request.Missing ?? $"no leader answered within the timeout: {request.Explain(rejection.Detail)}";
                return span.Tell(refuse(new(request.UnservedReason, detail)));
            }

            return span.Tell(last);
        }
        finally
        {
            request.Leave();
        }
    }

    // Null if the reply serves the read.
    private static ReadRejected? RejectionOf(object reply) => reply switch
    {
        ReadServed => null,
        ReadRejected rejected => rejected,
        ScanReply page => page.Rejection,
        LeaseReply lease => lease.Rejection,
        ReadManyReply many => (ReadRejected?)Array.Find(many.Results, static result => result is ReadRejected),
        WatchReply changes => changes.Rejection,
        _ => throw new UnreachableException(),
    };

    private readonly record struct KeyRead(
        ReadOnlyMemory<byte> Key, bool HasPriority = false, bool MayBeStale = false, Revision? AtLeast = null);
}
