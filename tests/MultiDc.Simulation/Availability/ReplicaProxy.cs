using MultiDc.Grains;

namespace MultiDc.Simulation.Availability;

/// <summary>A reference to a replica's grain through a gateway, which forwards the call if another silo hosts the replica.</summary>
internal sealed class ReplicaProxy(AvailabilityWorld world, Machine caller, ModelGateway gateway, HostedReplica replica)
    : IReplicaRelayGrain
{
    private const string Away = "the datacenter that forwards requests cannot reach the replica";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);
    private static readonly Rejected WriteAway = new(RejectionReason.NotLeader, Away);
    private static readonly ReadRejected ReadAway = new(RejectionReason.NotLeader, Away);

    public static long BytesOf(object? message) => message switch
    {
        WriteRequest { Operation: PutOperation put } => put.Value.Length,
        WriteManyRequest many => many.Writes.Sum(BytesOf),
        ReadServed { Entry: { } entry } => entry.Value.Length,
        ReadManyReply many => many.Results.Sum(BytesOf),
        _ => 0,
    };

    public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) =>
        CallAsync(request, () => replica.Requests.OpenSessionAsync(request), new(null, WriteAway));

    public Task<WriteResult> WriteAsync(WriteRequest request) => CallAsync(request, () => replica.Requests.WriteAsync(request), WriteAway);

    public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request) =>
        CallAsync(request, () => replica.Requests.WriteManyAsync(request), new([.. request.Writes.Select(static _ => WriteAway)]));

    public Task<ReadResult> ReadAsync(Grains.ReadRequest request) =>
        CallAsync(request, () => replica.Requests.ReadAsync(request), ReadAway);

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) =>
        CallAsync(request, () => replica.Requests.ReadManyAsync(request), new([.. request.Reads.Select(static _ => ReadAway)]));

    public Task<ScanReply> ScanAsync(ScanRequest request) =>
        CallAsync(request, () => replica.Requests.ScanAsync(request), new([], false, ReadAway));

    public Task<ReplicaStatus> GetStatusAsync() =>
        CallAsync("status", () => Task.FromResult(replica.GetStatus()), new("", "", "unreachable", Away, "", 0, null, 0, 0, 0, 0));

    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => throw new NotSupportedException();

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => throw new NotSupportedException();

    public Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request) => throw new NotSupportedException();

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) => throw new NotSupportedException();

    public Task<WatchReply> WatchAsync(WatchRequest request) => throw new NotSupportedException();

    public Task<bool> TransferLeadershipAsync(DatacenterId to) => throw new NotSupportedException();

    // A lock's value contains a random ID, which would make the logs of equal runs differ.
    private static object? Describe(object? reply) => reply is ReadServed served ? $"ReadServed at revision {served.Revision}" : reply;

    private async Task<T> CallAsync<T>(object request, Func<Task<T>> serve, T refusal)
    {
        var number = world.NextNumber();
        world.Log.Tell($"{caller} calls {replica} via {gateway.Silo} #{number}: {request}");
        var reply = await SendAsync(gateway).WaitAsync(ResponseTimeout, caller);
        world.Log.Tell($"{caller} hears {replica} #{number}: {Describe(reply)}");
        return reply;

        Task<T> SendAsync(ModelGateway via) => via.Connection.CallAsync(BytesOf(request), () => ReceiveAsync(via.Silo));

        Task<T> ReceiveAsync(Silo silo)
        {
            if (silo == replica.Silo)
            {
                var serving = serve();
                world.Watch(serving);
                return serving;
            }

            var link = silo.Links.Direct[replica.Silo.Machine.Site];
            world.Counts.Hit(link.Datacenter == silo.Datacenter ? "CallForwarded" : "CallRelayed");
            return link.IsUp ? SendAsync(link.GatewayFor(replica.Silo)).WaitAsync(link.Lost) : Task.FromResult(refusal);
        }
    }
}
