using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.TestingHost.InMemory;

/// <summary>Drops, restores and erases keyspaces. The other requests of operators concern silos, so it rejects them.</summary>
internal sealed class MemoryOperator(MemorySystem system) : IOperatorGrain
{
    private static readonly Rejected NoSilos = new(RejectionReason.Unavailable, "an in-memory MultiDc has no silos");
    private static readonly Task<OperatorReply> Refused = ReplyOf(NoSilos);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        Task.FromResult(system.Drop(keyspace, ring => ring.WithDropped(keyspace, incarnation, system.Time.GetUtcNow())));

    public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop) =>
        ReplyOf(system.ChangeDropped(keyspace, drop, static (ring, dropped) => ring.WithRestored(dropped)));

    public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop) =>
        ReplyOf(system.ChangeDropped(keyspace, drop, static (ring, dropped) => ring.WithErased(dropped)));

    public Task<OperatorReply> AllowBootstrapAsync(DatacenterId datacenter) => Refused;

    public Task<ForgetSiloReply> ForgetSiloAsync(DatacenterId datacenter, string silo) => RemoveSiloAsync(datacenter, silo);

    public Task<ForgetSiloReply> RemoveSiloAsync(DatacenterId datacenter, string silo) =>
        Task.FromResult(new ForgetSiloReply(NoSilos, false, 0));

    public Task<OperatorReply> MoveReplicaAsync(string replica, string silo) => Refused;

    public Task<OperatorReply> DrainSiloAsync(DatacenterId datacenter, string silo, bool isLeaving) => Refused;

    public Task<BalanceReport> GetBalanceAsync(DatacenterId datacenter) =>
        Task.FromResult(new BalanceReport(NoSilos, false, 0, [], [], 0, []));

    public Task<OperatorReply> AlterBalanceAsync(DatacenterId datacenter, BalanceChange change) => Refused;

    public Task<OperatorReply> AlterReplicasAsync(
        string keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) => Refused;

    public Task<OperatorReply> AlterAllReplicasAsync(ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas) => Refused;

    public Task<ReplicaChangeReport> GetReplicaChangeAsync(string keyspace) => Task.FromResult(new ReplicaChangeReport(NoSilos, null, []));

    public Task<OperatorReply> AddDatacenterAsync(
        string name, ImmutableArray<string> gateways, string? orleansClusterId, string? orleansServiceId) => Refused;

    public Task<OperatorReply> RemoveDatacenterAsync(string name) => Refused;

    public Task<OperatorReply> ReplaceDatacenterAsync(string name, string successor) => Refused;

    private static Task<OperatorReply> ReplyOf(WriteResult result) =>
        Task.FromResult(result is Applied ? new OperatorReply(null, true) : new OperatorReply(result, false));
}
