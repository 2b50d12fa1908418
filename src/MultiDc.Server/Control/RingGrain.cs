using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Control;

/// <summary>
/// Looks after a datacenter's copy of the ring (<see cref="RingCopy"/>): refreshes it, and wakes the replicas that it lists. Passes orders
/// on to the classes that carry them out.
/// </summary>
[DatacenterPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), KeepAlive, Immovable, Reentrant]
internal sealed partial class RingGrain(
    SystemShards shards, IDatacenterLinks links, ISiloTopology topology, DatacenterSiloChooser chooser, ILocalSiloDetails silo,
        IGrainFactory grains,
    ISiloStores stores, RingMemory memory, RingRecall recall, Balancer balancer, ReplicaSetChanger replicaSets, ReplicaOrders replicaOrders,
    KeyspaceOrders keyspaces, DatacenterOrders datacenters, DroppedReplicaEndings endings, DropCountdown countdown,
    RingView policies, SiloAuthenticator gate, IOptions<MultiDcOptions> options,
    TimeProvider time, ILoggerFactory loggers, ILogger<RingGrain> logger) : Grain, IRingGrain, IKeyspaceResetGrain, IHomeRegisterGrain
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly RingCopy copy = new(shards, links, memory, policies, gate, time, loggers.CreateLogger<RingCopy>());
    private bool refreshing;
    private bool hasRefreshed;
    private bool wasOutside;
    private ReplicaWaker? waker;

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        await UnlockedActivation.Begin();
        if (this.GetPrimaryKeyString() != links.Local.Value)
        {
            throw new ArgumentException($"'{this.GetPrimaryKeyString()}' is not this silo's datacenter, {links.Local}");
        }

        // As with replicas, callers that remember another place are forwarded when this activation ends.
        if (await chooser.IsElsewhereAsync(links.Local.Value, silo.SiloAddress))
        {
            DeactivateOnIdle();
            return;
        }

        // The datacenter's other silos have seen the ring, even if its shard cannot be reached because a silo has died.
        var recalled = await memory.RecallAsync(this.GetGrainId());
        copy.Recall(policies.Ring is { Version.Value: > 0 } seen && !(recalled?.Version.Value > seen.Version.Value) ? seen : recalled);
        this.RegisterGrainTimer(
            static (grain, _) => grain.RefreshAsync(),
            this,
            new GrainTimerCreationOptions(TimeSpan.Zero, options.Value.RingRefreshPeriod) { Interleave = true, KeepAlive = true });
        this.RegisterGrainTimer(
            static (grain, _) => grain.BalanceAsync(),
            this,
            new GrainTimerCreationOptions(options.Value.RingRefreshPeriod, options.Value.RingRefreshPeriod)
            {
                Interleave = true,
                KeepAlive = true,
            });
    }

    // A remembered ring may lack the newest keyspaces, and clients would believe that they do not exist. So return it only after an attempt
    // to read the ring's shard has failed.
    public Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan) =>
        Task.FromResult((hasRefreshed || !copy.IsRemembered) && copy.Latest?.Version.Value > newerThan.Value ? copy.Latest : null);

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace) => keyspaces.CreateAsync(keyspace, copy.ChangeAsync);

    public Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace) => CreateKeyspaceAsync(keyspace);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change) =>
        KeyspaceOrders.AlterAsync(keyspace, change, copy.ChangeAsync);

    public Task<WriteResult> ResetKeyspaceAsync(string keyspace, Revision above) => keyspaces.ResetAsync(keyspace, above, copy.ChangeAsync);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation) =>
        keyspaces.DropForGoodAsync(keyspace, incarnation, copy.ChangeAsync);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation, SiloCredential credential)
    {
        gate.Require(credential);
        return keyspaces.DropAsync(keyspace, incarnation, copy.ChangeAsync);
    }

    public Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential)
    {
        gate.Require(credential);
        return keyspaces.RestoreAsync(keyspace, drop, copy.ChangeAsync);
    }

    public Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential)
    {
        gate.Require(credential);
        return KeyspaceOrders.EraseAsync(keyspace, drop, copy.ChangeAsync);
    }

    public Task<OperatorReply> AlterReplicasAsync(
        string? keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas, SiloCredential credential)
    {
        gate.Require(credential);
        return replicaOrders.AlterAsync(
            keyspace, datacenters.Zip(replicas).ToDictionary(static at => at.First, static at => at.Second), copy.ChangeAsync);
    }

    public Task<OperatorReply> ReplaceDatacenterAsync(DatacenterId datacenter, DatacenterId successor, SiloCredential credential)
    {
        gate.Require(credential);
        return replicaOrders.ReplaceAsync(datacenter, successor, copy.ChangeAsync);
    }

    public Task<OperatorReply> AddDatacenterAsync(RingDatacenter datacenter, SiloCredential credential)
    {
        gate.Require(credential);
        return datacenters.AddAsync(datacenter, copy.ChangeAsync);
    }

    public Task<OperatorReply> RemoveDatacenterAsync(DatacenterId datacenter, SiloCredential credential)
    {
        gate.Require(credential);
        return datacenters.RemoveAsync(datacenter, copy.ChangeAsync);
    }

    public Task<ReadOnlyMemory<byte>> ProveAsync(Guid challenge) => Task.FromResult(gate.Prove(links.Local, challenge));

    public Task<RingSnapshot> RecallRingAsync(SiloCredential credential)
    {
        gate.Require(credential);
        return recall.FindAsync();
    }

    public async Task<bool> IsCurrentAsync(KeyspaceDescriptor keyspace, SiloCredential credential)
    {
        gate.Require(credential);
        var current = false;
        var read = await copy.ChangeAsync(ring =>
        {
            current = ring.TryGetGroup(keyspace.Group, out var present) && present.Equals(keyspace);
            return ring;
        });
        return read is Applied && current;
    }

    public async Task<int[]> EndReplicasAsync(RingSnapshot ring, KeyspaceDescriptor keyspace, SiloCredential credential)
    {
        gate.Require(credential);
        copy.Adopt(ring);
        return await endings.EndHereAsync(ReplicasHere(keyspace), Waker.Forget);
    }

    public Task<ReplicaHome?> ClaimAsync(string replica, Guid storeId, bool mayFound, SiloCredential credential, ImmutableArray<string> apartFrom)
    {
        gate.Require(credential);
        if (ReplicaAddress.TryParse(replica, out var seat) && seat.Shard == ShardId.Ring)
        {
            // The silo that asks may not know how many replicas the ring's own shard has here.
            apartFrom = [.. shards.RingPlaces.Where(place => place.Datacenter == seat.Datacenter && place != seat.Place.Seat())
                .Select(static place => ReplicaAddress.Of(ShardId.Ring, place).ToString())];
        }

        return Homes.ClaimAsync(replica, storeId, mayFound, apartFrom.IsDefault ? [] : apartFrom);
    }

    public Task<ReplicaHome?> GetHomeAsync(string replica, SiloCredential credential)
    {
        gate.Require(credential);
        return Homes.GetHomeAsync(replica);
    }

    public Task<bool> IsRetiredAsync(Guid storeId, SiloCredential credential)
    {
        gate.Require(credential);
        return Homes.IsRetiredAsync(storeId);
    }

    public async Task<ReplicaHome?> BeginMoveAsync(string seat, Guid from, Guid to, ImmutableArray<string> apartFrom, SiloCredential credential)
    {
        gate.Require(credential);
        try
        {
            return await Homes.BeginMoveAsync(MemberAt(seat), from, to, apartFrom);
        }
        finally
        {
            balancer.LookAgain();
        }
    }

    public Task<bool> CompleteMoveAsync(string member, Guid storeId, SiloCredential credential)
    {
        gate.Require(credential);
        var replica = MemberAt(member);
        Waker.Forget(replica.Seat());
        return Homes.CompleteMoveAsync(replica, storeId);
    }

    private static ReplicaAddress MemberAt(string key) =>
        ReplicaAddress.TryParse(key, out var member) ? member : throw new ArgumentException($"'{key}' is not a replica");

    public Task<bool> RegisterStoreAsync(string silo, Guid storeId, bool isNew, SiloCredential credential)
    {
        gate.Require(credential);
        return Homes.RegisterAsync($"{links.Local}/{silo}", storeId, isNew, store => stores.MayHaveAsync(topology.SilosOf(links.Local), store, silo));
    }

    private ReplicaHomes Homes => new(shards.GetRecords(Patience));

    private async Task RefreshAsync()
    {
        if (refreshing)
        {
            return;
        }

        refreshing = true;
        try
        {
            // An activation that began while its silo was alone in the datacenter ends here, so that all callers reach the same one.
            var hasMoved = await chooser.HasMovedAsync(links.Local.Value, silo.SiloAddress);
            var silos = topology.SilosOf(links.Local);
            if (hasMoved && silos.All(static silo => silo.Protocol > 0))
            {
                DeactivateOnIdle();
                return;
            }

            // The ring's own shard may have moved to replicas that are not in this silo's configuration. If the silo has lost its disk,
            // only the others know where they are.
            if (policies.Ring.Version == default && await stores.GetNewestRingAsync(silos) is { } told)
            {
                policies.Learn(told);
            }

            // Do this even if a silo of release 0.1.0 takes over: the ring's shard rejects that silo unless the ring lists it.
            var outcome = await copy.ChangeAsync(ring => IsOutside(ring) ? ring
                : keyspaces.WithConfigured(ring.WithMembersOf(links.Local, PresentSilos.ToMembers(silos, ring))));
            if (outcome is not Applied)
            {
                LogNotRefreshed(logger, links.Local, outcome);
            }

            if (hasMoved)
            {
                DeactivateOnIdle();
                return;
            }

            if (copy.Latest is { } ring && !copy.IsRemembered)
            {
                await memory.KeepAsync(this.GetGrainId(), ring);
                if (countdown.FindDue(ring) is { Count: > 0 } due)
                {
                    await copy.ChangeAsync(now => due.Aggregate(now, static (next, dropped) => next.WithHourPassed(dropped)));
                }
            }

            await WakeReplicasAsync();
        }
        catch (Exception exception)
        {
            // The next refresh tries again. Until then the last snapshot is used.
            LogRefreshFailed(logger, links.Local, exception);
        }
        finally
        {
            refreshing = false;
            hasRefreshed = true;
        }
    }

    // The silos of a datacenter that was removed may run, or be started again, but do not belong to the system any more.
    private bool IsOutside(RingSnapshot ring)
    {
        var isOutside = policies.IsRemovedFrom(ring) || new SystemDatacenters(links).IsOutside(ring);
        if (isOutside && !wasOutside)
        {
            LogOutside(logger, links.Local);
        }

        return wasOutside = isOutside;
    }

    private async Task BalanceAsync()
    {
        if (copy.Latest is not { } ring || copy.IsRemembered)
        {
            return;
        }

        try
        {
            foreach (var finished in await replicaSets.RunAsync(ring))
            {
                await copy.ChangeAsync(now => now.WithChanged(finished));
            }

            await balancer.RunAsync(ring);
        }
        catch (Exception exception)
        {
            // The ring does not answer, or a silo has just ended. The next call tries again.
            LogNotBalanced(logger, links.Local, exception.Message);
        }
    }

    private IEnumerable<ReplicaAddress> ReplicasHere(KeyspaceDescriptor keyspace) =>
        from number in Enumerable.Range(0, keyspace.ShardCount)
        from ordinal in Enumerable.Range(1, keyspace.ReplicasIn(links.Local))
        select new ReplicaAddress(keyspace.ShardAt(number), links.Local, ordinal);

    private Task WakeReplicasAsync()
    {
        if (copy.Latest is not { } ring)
        {
            return Task.CompletedTask;
        }

        // They have ended. If their keyspace is restored, they must be called again.
        foreach (var replica in ring.DroppedKeyspaces.SelectMany(dropped => ReplicasHere(dropped.Keyspace)))
        {
            Waker.Forget(replica);
        }

        return Waker.WakeAsync(ring.AllGroups.SelectMany(ReplicasHere));
    }

    private ReplicaWaker Waker => waker ??= new(
        replica => gate.Sign(grains.GetGrain<IReplicaGrain>(replica.ToString())).GetStatusAsync().WaitAsync(Patience, time),
        () => topology.SilosOf(links.Local),
        logger);

    [LoggerMessage(1101, LogLevel.Debug, "Datacenter {Datacenter} could not refresh its ring: {Outcome}")]
    private static partial void LogNotRefreshed(ILogger logger, DatacenterId datacenter, WriteResult outcome);

    [LoggerMessage(
        1353, LogLevel.Warning,
        "Datacenter {Datacenter} does not belong to the system: it was removed, or 'multidc datacenter add' has not added it yet")]
    private static partial void LogOutside(ILogger logger, DatacenterId datacenter);

    [LoggerMessage(1183, LogLevel.Debug, "Datacenter {Datacenter} could not look after the places of its replicas: {Reason}")]
    private static partial void LogNotBalanced(ILogger logger, DatacenterId datacenter, string reason);

    [LoggerMessage(1102, LogLevel.Warning, "Datacenter {Datacenter} could not refresh its ring")]
    private static partial void LogRefreshFailed(ILogger logger, DatacenterId datacenter, Exception exception);

}
