using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Control;

/// <summary>
/// Serves the ring to a datacenter, and runs its control plane on two timers: <see cref="RingRefresher"/> and <see cref="ReplicaUpkeep"/>.
/// Orders pass through this grain, so whoever asks it after an order gets the ring that the order has written.
/// </summary>
[DatacenterPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), KeepAlive, Immovable, Reentrant]
internal sealed class RingGrain(
    RingShard shard, RingRefresher refresher, ReplicaUpkeep upkeep, RingRecall recall, KeyspaceOrders keyspaces,
    ReplicaOrders replicaOrders, DatacenterOrders datacenterOrders, HomeOrders homes, DatacenterSiloChooser chooser,
    IOptions<MultiDcOptions> options)
    : Grain, IRingGrain, IKeyspaceResetGrain, IRebuildGrain, ISplitGrain, IHomeRegisterGrain
{
    private readonly string local = options.Value.Datacenter;

    private SplitOrders Splits => replicaOrders.Splits;

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        await UnlockedActivation.Begin();
        if (this.GetPrimaryKeyString() != local)
        {
            throw new ArgumentException($"'{this.GetPrimaryKeyString()}' is not this silo's datacenter, {local}");
        }

        // As with replicas, callers that remember another place are forwarded when this activation ends.
        var silo = GrainContext.Address.SiloAddress!;
        if (await chooser.IsElsewhereAsync(local, silo))
        {
            DeactivateOnIdle();
            return;
        }

        await refresher.RecallAsync(this.GetGrainId());

        // A timer waits for its last run, so no two refreshes overlap.
        var period = options.Value.RingRefreshPeriod;
        this.RegisterGrainTimer(RefreshAsync, new GrainTimerCreationOptions(TimeSpan.Zero, period) { Interleave = true, KeepAlive = true });
        this.RegisterGrainTimer(upkeep.BalanceAsync, new GrainTimerCreationOptions(period, period) { Interleave = true, KeepAlive = true });

        async Task RefreshAsync()
        {
            if (!await refresher.RefreshAsync(this.GetGrainId(), async () => await chooser.HasMovedAsync(local, silo)))
            {
                DeactivateOnIdle();
            }
        }
    }

    public Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan) =>
        Task.FromResult(refresher.Served is { } ring && ring.Version.Value > newerThan.Value ? ring : null);

    public Task<RingSnapshot> RecallRingAsync(SiloCredential credential) => recall.FindAsync();

    public async Task<bool> IsCurrentAsync(KeyspaceDescriptor keyspace, SiloCredential credential)
    {
        var current = false;
        var read = await shard.ChangeAsync(ring =>
        {
            current = ring.TryGetGroup(keyspace.Group, out var present) && present.Equals(keyspace);
            return ring;
        });
        return read is Applied && current;
    }

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace) => keyspaces.CreateAsync(keyspace, shard.ChangeAsync);

    public Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace) => CreateKeyspaceAsync(keyspace);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) =>
        KeyspaceOrders.AlterAsync(keyspace, change, shard.ChangeAsync);

    public Task<WriteResult> ResetKeyspaceAsync(string keyspace, Revision above) =>
        keyspaces.ResetAsync(keyspace, above, shard.ChangeAsync);

    public Task<RebuildReport> BeginRebuildAsync(string keyspace, ImmutableArray<DatacenterId> datacenters) =>
        replicaOrders.Rebuilds.BeginAsync(keyspace, datacenters);

    public Task<RebuildReport> GetRebuildAsync(string keyspace, ulong generation) => replicaOrders.Rebuilds.GetAsync(keyspace, generation);

    public Task<SplitReport> PlanSplitAsync(string keyspace, SplitOrder order) => Splits.BeginAsync(keyspace, order, onlyPlans: true);

    public Task<SplitReport> BeginSplitAsync(string keyspace, SplitOrder order) => Splits.BeginAsync(keyspace, order, onlyPlans: false);

    public Task<SplitReport> CancelSplitAsync(string keyspace) => Splits.CancelAsync(keyspace);

    public Task<SplitReport> GetSplitAsync(string keyspace) => Splits.GetAsync(keyspace);

    public Task<bool> LearnRingAsync(RingSnapshot ring, SiloCredential credential)
    {
        shard.Adopt(ring);
        return Task.FromResult(true);
    }

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        keyspaces.DropForGoodAsync(keyspace, incarnation, shard.ChangeAsync);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation, SiloCredential credential) =>
        keyspaces.DropAsync(keyspace, incarnation, shard.ChangeAsync);

    public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential) =>
        keyspaces.RestoreAsync(keyspace, drop, shard.ChangeAsync);

    public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential) =>
        KeyspaceOrders.EraseAsync(keyspace, drop, shard.ChangeAsync);

    public Task<int[]> EndReplicasAsync(RingSnapshot ring, KeyspaceDescriptor keyspace, SiloCredential credential) =>
        upkeep.EndAsync(ring, keyspace);

    public Task<OperatorReply> AlterReplicasAsync(
        string? keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas, SiloCredential credential) =>
        replicaOrders.AlterAsync(
            keyspace, datacenters.Zip(replicas).ToDictionary(static at => at.First, static at => at.Second), shard.ChangeAsync);

    public Task<OperatorReply> ReplaceDatacenterAsync(DatacenterId datacenter, DatacenterId successor, SiloCredential credential) =>
        replicaOrders.ReplaceAsync(datacenter, successor, shard.ChangeAsync);

    public Task<OperatorReply> AddDatacenterAsync(RingDatacenter datacenter, SiloCredential credential) =>
        datacenterOrders.AddAsync(datacenter, shard.ChangeAsync);

    public Task<OperatorReply> RemoveDatacenterAsync(DatacenterId datacenter, SiloCredential credential) =>
        datacenterOrders.RemoveAsync(datacenter, shard.ChangeAsync);

    public Task<ReadOnlyMemory<byte>> ProveAsync(Guid challenge) => Task.FromResult(datacenterOrders.Prove(challenge));

    public Task<ReplicaHome?> ClaimAsync(
        string replica, Guid storeId, bool mayFound, SiloCredential credential, ImmutableArray<string> apartFrom) =>
        homes.ClaimAsync(replica, storeId, mayFound, apartFrom);

    public Task<ReplicaHome?> GetHomeAsync(string replica, SiloCredential credential) => homes.GetHomeAsync(replica);

    public Task<bool> IsRetiredAsync(Guid storeId, SiloCredential credential) => homes.IsRetiredAsync(storeId);

    public Task<ReplicaHome?> BeginMoveAsync(
        string seat, Guid from, Guid to, ImmutableArray<string> apartFrom, SiloCredential credential) =>
        homes.BeginMoveAsync(seat, from, to, apartFrom);

    public Task<bool> CompleteMoveAsync(string member, Guid storeId, SiloCredential credential) => homes.CompleteMoveAsync(member, storeId);

    public Task<bool> RegisterStoreAsync(string silo, Guid storeId, bool isNew, SiloCredential credential) =>
        homes.RegisterStoreAsync(silo, storeId, isNew);
}
