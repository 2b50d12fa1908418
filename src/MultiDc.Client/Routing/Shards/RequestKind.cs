using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>How one kind of requests travels: alone, with others to the same replica, or in a bundle.</summary>
/// <param name="metrics">Counts the calls.</param>
internal abstract class RequestKind<TRequest, TReply>(ShardRouterMetrics? metrics)
    where TReply : class
{
    public abstract Task<TReply> AskOneAsync(IReplicaGrain grain, TRequest request);

    /// <summary>The replies to the first requests, in their order. It is safe to send the others again.</summary>
    public abstract Task<TReply[]> AskManyAsync(IReplicaGrain grain, TRequest[] requests);

    public abstract long BytesOf(TRequest request);

    public abstract BundlePart PartOf(string replica, TRequest[] requests);

    /// <summary>The reply to one of the requests of a part. Null if that has had no effect, and must go to the replica itself.</summary>
    public abstract TReply? ReplyOf(PartAnswer answer, int position);

    public abstract CallBatcher<TRequest, TReply> BatcherOf(ReplicaBatchers replica);

    protected void CountCall() => metrics?.Calls.Add(1);
}

/// <summary>Writes.</summary>
internal sealed class WriteKind(ShardRouterMetrics? metrics) : RequestKind<WriteRequest, WriteResult>(metrics)
{
    public override Task<WriteResult> AskOneAsync(IReplicaGrain grain, WriteRequest request)
    {
        CountCall();
        return grain.WriteAsync(request);
    }

    public override async Task<WriteResult[]> AskManyAsync(IReplicaGrain grain, WriteRequest[] requests)
    {
        CountCall();
        var results = (await grain.WriteManyAsync(new(requests)).ConfigureAwait(false)).Results;
        return results.Length == requests.Length ? results
            : throw new InvalidDataException($"{results.Length} results of {requests.Length} writes");
    }

    public override long BytesOf(WriteRequest request) => OperationLimits.BytesOf(request.Operation);

    public override BundlePart PartOf(string replica, WriteRequest[] requests) => new(replica, requests, null);

    // A call to the replica itself logs in again. A write without a result may have happened.
    public override WriteResult? ReplyOf(PartAnswer answer, int position) =>
        answer.Writes is not { } results || position >= results.Length ? throw new InvalidDataException("a write has no result")
        : results[position] is Rejected { Reason: RejectionReason.LoginRequired } ? null
        : results[position];

    public override CallBatcher<WriteRequest, WriteResult> BatcherOf(ReplicaBatchers replica) => replica.Writes;
}

/// <summary>Linearizable reads of single keys.</summary>
internal sealed class ReadKind(ShardRouterMetrics? metrics) : RequestKind<ReadRequest, ReadResult>(metrics)
{
    // In a shared call, a follower reports a held key instead of waiting for it. Its silence then always means that it is at fault.
    public override Task<ReadResult> AskOneAsync(IReplicaGrain grain, ReadRequest request) =>
        request.AllowsFollower ? AskWithoutWaitingAsync(grain, request) : AskAndWaitAsync(grain, request);

    /// <summary>If a transaction holds the key, the replica waits for it.</summary>
    public Task<ReadResult> AskAndWaitAsync(IReplicaGrain grain, ReadRequest request)
    {
        CountCall();
        return grain.ReadAsync(request);
    }

    public override async Task<ReadResult[]> AskManyAsync(IReplicaGrain grain, ReadRequest[] requests)
    {
        CountCall();
        return (await grain.ReadManyAsync(new(requests)).ConfigureAwait(false)).Results;
    }

    public override long BytesOf(ReadRequest request) => request.Key.Length;

    public override BundlePart PartOf(string replica, ReadRequest[] requests) => new(replica, null, requests);

    public override ReadResult? ReplyOf(PartAnswer answer, int position) =>
        answer.Reads is { } results && position < results.Length
        && results[position] is not ReadRejected { Reason: RejectionReason.LoginRequired } ? results[position] : null;

    public override CallBatcher<ReadRequest, ReadResult> BatcherOf(ReplicaBatchers replica) => replica.Reads;

    private async Task<ReadResult> AskWithoutWaitingAsync(IReplicaGrain grain, ReadRequest request) =>
        (await AskManyAsync(grain, [request]).ConfigureAwait(false))[0];
}
