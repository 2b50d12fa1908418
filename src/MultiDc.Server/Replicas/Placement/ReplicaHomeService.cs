using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Placement;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Replicas.Placement;

/// <inheritdoc/>
internal sealed class ReplicaHomeService(
    GrainId id, Silo silo, ILoggerFactory loggers, ReplicaRecords records, HomeClaims claims, DatacenterSiloChooser chooser,
    LocalReplicas locals, RingView policies, FoundingRivals rivals, IDatacenterLinks links, RefillRate refillRate)
    : GrainService(id, silo, loggers), IReplicaHomeService
{
    public async Task<ReplicaHolding> GetHoldingAsync(string replica) =>
        ReplicaAddress.TryParse(replica, out var address) ? await records.GetHoldingAsync(address, policies.ReplicasIn(address.Shard.Keyspace, address.Datacenter)) : ReplicaHolding.Nothing;

    public Task<Guid> GetStoreAsync() => Task.FromResult(records.StoreId);

    public async Task<RingClaim> GetRingClaimAsync()
    {
        // Who has seen a ring belongs to a system, even if the ring's replica is on another silo, which may be down.
        var isMember = await records.HasSeenRingAsync()
            || await records.GetHoldingAsync(new ReplicaAddress(ShardId.Ring, links.Local)) >= ReplicaHolding.Founded;
        return isMember ? RingClaim.Founded : rivals.IsStanding ? RingClaim.Standing : RingClaim.None;
    }

    // A silo that belongs to a system founds none, so it waits for nobody.
    public async Task<bool> GiveUpRivalAsync(string silo) =>
        !await records.HasSeenRingAsync() && rivals.GiveUp(FoundingRivals.NameOf(links.Local, silo));

    // A silo that has seen the ring needs the marker too, if the other datacenters had theirs first.
    public async Task<bool> AllowBootstrapAsync()
    {
        await records.SetBootstrapAllowedAsync();
        return await records.HasSeenRingAsync();
    }

    public async Task<RingSnapshot?> GetRingAsync() =>
        RingMender.FindNewest([policies.Ring, await policies.GetStoredAsync() is { } last ? last with { KnowsDropped = false } : null]);

    public Task ReleaseAsync(string replica) =>
        ReplicaAddress.TryParse(replica, out var address) ? locals.LeaveAsync(address) : Task.CompletedTask;

    public Task SetLeavingAsync(ImmutableArray<string> silos)
    {
        chooser.SetLeaving(silos);
        return Task.CompletedTask;
    }

    public Task<string[]?> GetLeavingAsync() => Task.FromResult<string[]?>(chooser.Leaving is { } known ? [.. known] : null);

    public Task<string?> TakeMemberAsync(string member) =>
        ReplicaAddress.TryParse(member, out var address)
            ? claims.TakeMemberAsync(address)
            : Task.FromResult<string?>($"'{member}' is not a replica");

    public Task SetRefillRateAsync(long? bytesPerSecond)
    {
        refillRate.BytesPerSecond = bytesPerSecond ?? refillRate.ConfiguredBytesPerSecond;
        return Task.CompletedTask;
    }

    public async Task ForgetPlaceAsync(string key)
    {
        chooser.Forget(key);
        if (ReplicaAddress.TryParse(key, out var seat))
        {
            locals.CheckMembership(seat);
            if (await records.FindMemberAsync(seat) is { } member)
            {
                locals.CheckMembership(member);
            }
        }
    }
}

/// <summary>Finds the silos that hold a replica.</summary>
internal interface IReplicaLocator
{
    /// <summary>
    /// Returns the silos whose stores have most of the replica, and what they have. While the home was down, a silo may have begun to found
    /// the replica in vain. It must not compete with the home when that is back. A silo that does not answer counts as having nothing. If
    /// all have nothing, the result is all silos, except homes of another replica of the shard.
    /// </summary>
    Task<(IReadOnlyList<SiloPlace> Silos, ReplicaHolding Holding)> HoldersAsync(IReadOnlyList<SiloPlace> silos, string replica);

    /// <summary>
    /// Returns which silos of the datacenter are drained, as one of these silos knows it. Null if none of them has been told yet.
    /// </summary>
    Task<string[]?> GetLeavingAsync(IReadOnlyList<SiloPlace> silos);

    /// <summary>Tells these silos that a grain may have another place now. A silo that does not answer finds out later.</summary>
    Task ForgetPlaceAsync(IReadOnlyList<SiloPlace> silos, string key);
}

/// <summary>Finds the silo of a store.</summary>
internal interface ISiloStores
{
    /// <summary>
    /// True if one of the silos may have the store. A silo that does not answer may have it, unless it has the name of the silo that asks.
    /// That is an earlier process of the same silo, which has ended.
    /// </summary>
    Task<bool> MayHaveAsync(IReadOnlyList<SiloPlace> silos, Guid storeId, string asking);

    /// <summary>Returns the store of each silo. Null for one that does not answer.</summary>
    Task<IReadOnlyList<Guid?>> GetStoresAsync(IReadOnlyList<SiloPlace> silos);

    /// <summary>Lets a replica leave these silos, see <see cref="IReplicaHomeService.ReleaseAsync"/>.</summary>
    Task ReleaseAsync(IReadOnlyList<SiloPlace> silos, ReplicaAddress replica);

    /// <summary>Returns the newest ring that one of the silos has seen. Null if none has.</summary>
    Task<RingSnapshot?> GetNewestRingAsync(IReadOnlyList<SiloPlace> silos);

    /// <summary>Returns the newest ring that each of the silos has seen. Null for one that has seen none.</summary>
    /// <exception cref="Exception">A silo does not answer.</exception>
    Task<IReadOnlyList<RingSnapshot?>> GetRingsAsync(IReadOnlyList<SiloPlace> silos);

    /// <summary>
    /// Tells the silos that another one never comes back. True if one of them has not founded the system because it waited for that silo.
    /// </summary>
    Task<bool> GiveUpRivalAsync(IReadOnlyList<SiloPlace> silos, string lost);
}

/// <summary>Calls silos by address. This needs neither a directory nor placement, so a placement director can use it.</summary>
internal sealed partial class ReplicaHomeClient(IServiceProvider services, TimeProvider time, ILogger<ReplicaHomeClient> logger)
    : GrainServiceClient<IReplicaHomeService>(services), IReplicaLocator, ISiloStores
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TakingTimeout = TimeSpan.FromSeconds(8);

    public async Task<(IReadOnlyList<SiloPlace> Silos, ReplicaHolding Holding)> HoldersAsync(IReadOnlyList<SiloPlace> silos, string replica)
    {
        var holdings = await Task.WhenAll(silos.Select(silo => GetHoldingAsync(silo, replica)));
        var most = holdings.Max();
        return ([.. silos.Where((_, i) => holdings[i] == most)], most);
    }

    public Task ForgetPlaceAsync(IReadOnlyList<SiloPlace> silos, string key) => Task.WhenAll(silos.Select(async silo =>
    {
        try
        {
            await GetGrainService(silo.Address).ForgetPlaceAsync(key).WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, key, exception.Message);
        }
    }));

    /// <summary>Changes how many bytes per second these silos may send in snapshots.</summary>
    /// <returns>True if all of them have confirmed it.</returns>
    public Task<bool> SetRefillRateAsync(IReadOnlyList<SiloPlace> silos, long? bytesPerSecond) =>
        TellAllAsync(silos, silo => silo.SetRefillRateAsync(bytesPerSecond));

    /// <summary>Tells these silos which ones are drained.</summary>
    /// <returns>True if all of them have confirmed it.</returns>
    public Task<bool> SetLeavingAsync(IReadOnlyList<SiloPlace> silos, ImmutableArray<string> leaving) =>
        TellAllAsync(silos, silo => silo.SetLeavingAsync(leaving));

    public Task ReleaseAsync(IReadOnlyList<SiloPlace> silos, ReplicaAddress replica) =>
        TellAllAsync(silos, silo => silo.ReleaseAsync(replica.ToString()));

    private async Task<bool> TellAllAsync(IReadOnlyList<SiloPlace> silos, Func<IReplicaHomeService, Task> tell) =>
        (await Task.WhenAll(silos.Select(async silo =>
        {
            try
            {
                await tell(GetGrainService(silo.Address)).WaitAsync(CallTimeout, time);
                return true;
            }
            catch (Exception exception)
            {
                LogNotTold(logger, silo.Name, exception.Message);
                return false;
            }
        }))).All(static isTold => isTold);

    /// <summary>
    /// Makes a silo's store the home of a member that takes a seat over, see <see cref="IReplicaHomeService.TakeMemberAsync"/>.
    /// </summary>
    /// <exception cref="Exception">The silo does not answer.</exception>
    public Task<string?> TakeMemberAsync(SiloPlace silo, string member) =>
        GetGrainService(silo.Address).TakeMemberAsync(member).WaitAsync(TakingTimeout, time);

    /// <summary>Lets a silo found a new system, see <see cref="IReplicaHomeService.AllowBootstrapAsync"/>.</summary>
    /// <exception cref="Exception">The silo does not answer.</exception>
    public Task<bool> AllowBootstrapAsync(SiloPlace silo) =>
        GetGrainService(silo.Address).AllowBootstrapAsync().WaitAsync(TakingTimeout, time);

    /// <summary>Returns what a silo has of the ring's shard. Null if it does not answer.</summary>
    public async Task<RingClaim?> GetRingClaimAsync(SiloAddress silo)
    {
        try
        {
            return await GetGrainService(silo).GetRingClaimAsync().WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.ToString(), ShardId.Ring.ToString(), exception.Message);
            return null;
        }
    }

    public async Task<bool> MayHaveAsync(IReadOnlyList<SiloPlace> silos, Guid storeId, string asking) =>
        (await GetStoresAsync(silos)).Where((store, i) => store is null ? silos[i].Name != asking : store == storeId).Any();

    public async Task<IReadOnlyList<Guid?>> GetStoresAsync(IReadOnlyList<SiloPlace> silos) => await Task.WhenAll(silos.Select(GetStoreAsync));

    public async Task<bool> GiveUpRivalAsync(IReadOnlyList<SiloPlace> silos, string lost) => (await Task.WhenAll(silos.Select(async silo =>
    {
        try
        {
            return await GetGrainService(silo.Address).GiveUpRivalAsync(lost).WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, ShardId.Ring.ToString(), exception.Message);
            return false;
        }
    }))).Contains(true);

    public async Task<RingSnapshot?> GetNewestRingAsync(IReadOnlyList<SiloPlace> silos) => (await Task.WhenAll(silos.Select(async silo =>
    {
        try
        {
            return await GetGrainService(silo.Address).GetRingAsync().WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, ShardId.Ring.ToString(), exception.Message);
            return null;
        }
    }))).MaxBy(static ring => ring?.Version.Value ?? 0);

    public async Task<IReadOnlyList<RingSnapshot?>> GetRingsAsync(IReadOnlyList<SiloPlace> silos) =>
        await Task.WhenAll(silos.Select(silo => GetGrainService(silo.Address).GetRingAsync().WaitAsync(CallTimeout, time)));

    public async Task<string[]?> GetLeavingAsync(IReadOnlyList<SiloPlace> silos) => (await Task.WhenAll(silos.Select(async silo =>
    {
        try
        {
            return await GetGrainService(silo.Address).GetLeavingAsync().WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, ShardId.Ring.ToString(), exception.Message);
            return null;
        }
    }))).FirstOrDefault(static told => told is not null);

    private async Task<Guid?> GetStoreAsync(SiloPlace silo)
    {
        try
        {
            return await GetGrainService(silo.Address).GetStoreAsync().WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoStore(logger, silo.Name, exception.Message);
            return null;
        }
    }

    private async Task<ReplicaHolding> GetHoldingAsync(SiloPlace silo, string replica)
    {
        try
        {
            return await GetGrainService(silo.Address).GetHoldingAsync(replica).WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, replica, exception.Message);
            return ReplicaHolding.Nothing;
        }
    }

    [LoggerMessage(1082, LogLevel.Debug, "Silo {Silo} did not confirm a setting or a request: {Reason}")]
    private static partial void LogNotTold(ILogger logger, string silo, string reason);

    [LoggerMessage(1081, LogLevel.Debug, "Silo {Silo} did not report its store: {Reason}")]
    private static partial void LogNoStore(ILogger logger, string silo, string reason);

    [LoggerMessage(1080, LogLevel.Debug, "Silo {Silo} did not report whether it has replica {Replica}: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string silo, string replica, string reason);
}
