using MultiDc.Grains;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>A process's reference to a replica's grain. A call may be held back, and may arrive after its connection has broken.</summary>
internal sealed class ReplicaCalls(IndexWorld world, ClientProcess caller, ShardReplica replica) : IReplicaGrain
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);
    private static readonly Rejected WriteDropped = new(RejectionReason.UnknownKeyspace, "the keyspace was dropped");
    private static readonly ReadRejected ReadDropped = new(WriteDropped.Reason, WriteDropped.Detail);

    public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) =>
        CallAsync(request, to => to.Requests.OpenSessionAsync(request), new(null, WriteDropped));

    public Task<WriteResult> WriteAsync(WriteRequest request) => CallAsync(request, to => to.Requests.WriteAsync(request), WriteDropped);

    public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request) =>
        CallAsync(request, to => to.Requests.WriteManyAsync(request), new([.. request.Writes.Select(static _ => WriteDropped)]));

    public Task<ReadResult> ReadAsync(Grains.ReadRequest request) => CallAsync(request, to => to.Requests.ReadAsync(request), ReadDropped);

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) =>
        CallAsync(request, to => to.Requests.ReadManyAsync(request), new([.. request.Reads.Select(static _ => ReadDropped)]));

    public Task<ScanReply> ScanAsync(ScanRequest request)
    {
        var page = request with { MaxEntries = Math.Min(request.MaxEntries, world.Application.PageEntries) };
        return CallAsync(
            page, to => page.MayBeStale ? to.OwnReads.ScanAsync(page) : to.Requests.ScanAsync(page), new([], false, ReadDropped));
    }

    public Task<ReplicaStatus> GetStatusAsync() => CallAsync("status", _ => Task.FromResult(DescribeStatus()), DescribeStatus());

    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => throw new NotSupportedException();

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => throw new NotSupportedException();

    public Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request) => throw new NotSupportedException();

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) => throw new NotSupportedException();

    public Task<WatchReply> WatchAsync(WatchRequest request) => throw new NotSupportedException();

    public Task<bool> TransferLeadershipAsync(DatacenterId to) => throw new NotSupportedException();

    // Routers read only the role, the term and the leader.
    private ReplicaStatus DescribeStatus()
    {
        var status = replica.Process is { IsOpen: true } process ? process.Pump.Status : null;
        return new($"{replica}", "", "running", "", $"{status?.Role}", status?.Term.Value ?? 0, status?.Leader?.Datacenter, 0, 0, 0, 0)
        {
            LeaderOrdinal = status?.Leader?.Ordinal ?? 0,
            HearsLeader = status is { HeardLeader: not null, IsQuiesced: false },
        };
    }

    private async Task<T> CallAsync<T>(object request, Func<ServedReplica, Task<T>> serve, T ifDropped)
        where T : class
    {
        await caller.StayAliveAsync();
        if (!world.Network.IsCalm && world.Random.Chance(world.Application.SlowCallShare))
        {
            await world.DelayAsync(world.Random.BetweenMilliseconds(0, world.Random.PickOf(50, 500)));
        }

        var reply = IsLostRead(request) || world.Faults.TryBreakCall(SendAsync) ? null : await SendAsync();
        await caller.StayAliveAsync();
        return reply ?? throw new IOException($"the connection to {replica} has broken");

        Task<T?> SendAsync() => world.CallAsync(caller.Endpoint, replica, request, ServeAsync, ResponseTimeout);

        async Task<T> ServeAsync(ShardProcess process)
        {
            if (world.IsDropped(replica.Shard))
            {
                return ifDropped;
            }

            var answer = await serve(world.Serve(process));
            CountFollower(process, request, answer);

            // The shard no longer exists, so what it has answered must not be believed.
            return world.IsDropped(replica.Shard) ? null! : answer;
        }
    }

    private bool IsLostRead(object request) => request switch
    {
        Grains.ReadRequest read => world.Application.LosesLargeReads && !world.Network.IsCalm && read.Key.Span.EndsWith("/00"u8),
        ReadManyRequest many => Array.Exists(many.Reads, IsLostRead),
        _ => false,
    };

    private void CountFollower(ShardProcess process, object request, object answer)
    {
        var kind = answer switch
        {
            Applied when request is WriteRequest { Operation: AwaitOutcomeOperation } => "ConfirmedByFollower",
            ReadManyReply { Results: [ReadServed, ..] } => "ReadByFollower",
            ScanReply { Rejection: null } when request is ScanRequest { MayBeStale: false } => "ScannedByFollower",
            _ => null,
        };
        if (kind is not null && !process.IsLeader)
        {
            world.Counts.Hit(kind);
        }
    }
}
