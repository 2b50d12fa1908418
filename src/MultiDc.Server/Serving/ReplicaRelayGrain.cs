using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <inheritdoc/>
/// <remarks>
/// Requests do not wait here. Clients limit the number in progress, and so does the replica. Each silo has activations of its own, on the
/// gateway that the client is connected to.
/// </remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class ReplicaRelayGrain(IDatacenterLinks links) : Grain, IReplicaRelayGrain
{
    private string key = "";
    private bool isSystems;
    private DatacenterId datacenter;

    private string Away => $"datacenter {links.Local}, which forwards requests, cannot reach datacenter {datacenter}";

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        key = this.GetPrimaryKeyString();
        if (!ReplicaAddress.TryParse(key, out var replica))
        {
            throw new ArgumentException($"'{key}' is not a valid replica address");
        }

        datacenter = replica.Datacenter;
        isSystems = Names.IsSystemKeyspace(replica.Shard.Keyspace);
        return Task.CompletedTask;
    }

    public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) =>
        PassOnAsync(
            request,
            static (replica, request) => replica.OpenSessionAsync(request),
            static away => new(null, new Rejected(RejectionReason.NotLeader, away)));

    public Task<WriteResult> WriteAsync(WriteRequest request) => PassOnAsync<WriteRequest, WriteResult>(
        request, static (replica, request) => replica.WriteAsync(request), static away => new Rejected(RejectionReason.NotLeader, away));

    public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request) => PassOnAsync(
        request,
        static (replica, request) => replica.WriteManyAsync(request),
        away => new([.. request.Writes.Select(_ => new Rejected(RejectionReason.NotLeader, away))]));

    public Task<ReadResult> ReadAsync(ReadRequest request) =>
        PassOnAsync<ReadRequest, ReadResult>(request, static (replica, request) => replica.ReadAsync(request), Refuse);

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) => PassOnAsync(
        request, static (replica, request) => replica.ReadManyAsync(request), away => new([.. request.Reads.Select(_ => Refuse(away))]));

    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) =>
        PassOnAsync<StaleReadRequest, ReadResult>(request, static (replica, request) => replica.ReadStaleAsync(request), Refuse);

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) =>
        PassOnAsync<ReadAtLeastRequest, ReadResult>(request, static (replica, request) => replica.ReadAtLeastAsync(request), Refuse);

    public Task<ReadResult> ReadByFollowerAsync(ReadRequest request) =>
        PassOnAsync<ReadRequest, ReadResult>(request, static (replica, request) => replica.ReadByFollowerAsync(request), Refuse);

    public Task<ScanReply> ScanAsync(ScanRequest request) =>
        PassOnAsync(request, static (replica, request) => replica.ScanAsync(request), static away => new([], false, Refuse(away)));

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) =>
        PassOnAsync(request, static (replica, request) => replica.ReadLeaseAsync(request), static away => new(null, Refuse(away)));

    public Task<WatchReply> WatchAsync(WatchRequest request) => PassOnAsync(
        request, static (replica, request) => replica.WatchAsync(request), away => new([], request.After ?? default, null, Refuse(away)));

    public Task<ReplicaStatus> GetStatusAsync() =>
        TryReach(out var replica, out var lost)
            ? replica.GetStatusAsync().WaitAsync(lost)
            : Task.FromResult<ReplicaStatus>(new(key, "", "unreachable", Away, "", 0, null, 0, 0, 0, 0));

    public Task<bool> TransferLeadershipAsync(DatacenterId to) =>
        PassOnAsync(to, static (replica, to) => replica.TransferLeadershipAsync(to), static _ => false);

    private static ReadRejected Refuse(string away) => new(RejectionReason.NotLeader, away);

    private Task<TReply> PassOnAsync<TRequest, TReply>(
        TRequest request, Func<IReplicaGrain, TRequest, Task<TReply>> ask, Func<string, TReply> refuse)
    {
        // The system's own shards serve only silos, which need no relay. A client's request must not arrive there as if it came from a
        // silo.
        if (isSystems)
        {
            throw new UnauthorizedAccessException($"'{key}' belongs to the system. Clients' requests to it are not forwarded");
        }

        return TryReach(out var replica, out var lost) ? ask(replica, request).WaitAsync(lost) : Task.FromResult(refuse(Away));
    }

    private bool TryReach([NotNullWhen(true)] out IReplicaGrain? replica, out CancellationToken lost)
    {
        (replica, lost) = (null, default);
        if (!links.TryGetLink(datacenter, out var link) || !link.IsUp)
        {
            return false;
        }

        lost = link.Lost;
        return link.TryGetGrain(key, out replica);
    }
}
