using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// Reads and writes claims. Each write is conditional, so one that lands late can at most leave a claim without an activation. The silo
/// that it names drops such a claim when it is called.
/// </summary>
internal sealed class Claims(
    IServiceProvider services, OwnershipOptions options, ApplicationWatch watch, LocalSilo silo, GlobalActivations activations,
    ReadPermits permits)
{
    private const int MaxAttempts = 8;

    // A client has at most 256 writes in progress for each shard, and grains need most of them.
    private const int LeastSweptAtOnce = 128;
    private const int SweptAtOnceInShard = 32;
    private const int MostSweptAtOnce = ProviderQueues.Places / 2;

    private const int VoidClaimSlots = 65_536;

    // Without a reservation, the callers in the former owner's cluster would always be first to claim the grain again.
    private static readonly TimeSpan ReservationTime = TimeSpan.FromSeconds(5);

    private readonly ProviderConnection connection = new(services, options) { Reads = CallKind.Lookup };
    private readonly ProviderConnection sweeps = new(services, options) { Queue = QueueKind.Background };

    // A claim whose lease has ended stays void. Who knows its revision replaces it with one write instead of two.
    private readonly VoidClaim?[] voidClaims = new VoidClaim?[VoidClaimSlots];

    /// <param name="grain">The grain.</param>
    /// <param name="mayBeStale">True if the local replica may answer. A wrong route only costs a retry.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<Location> LocateAsync(GrainId grain, bool mayBeStale, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Owner(grain);
        var keyspace = mayBeStale ? connection.Keyspace.WithReadLevel(ReadLevel.AtLeast(key, default)) : connection.Keyspace;
        if (await keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false) is not { } entry)
        {
            return default;
        }

        var claim = StoredValue.JsonOf<Claim>(entry);
        if (claim.Successor is not null)
        {
            return new(null, false, claim.Successor);
        }

        var owner = await watch.FindSiloAsync(claim.Silo, cancellationToken).ConfigureAwait(false);
        if (owner is null)
        {
            SlotOf(grain) = new(grain, entry.ModifyRevision.Value);
        }

        return new(owner, owner is not null && silo.IsInCluster(owner), null);
    }

    /// <summary>Stores the activation's claim. Returns why it cannot, or null.</summary>
    public async Task<string?> TakeAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        const string Outdated = "its claim was lost during its migration";
        var (key, expected) = (connection.Keys.Owner(ownership.Grain), ownership.InheritedRevision ?? TakeVoidRevision(ownership.Grain));
        if (ownership.InheritedRevision == 0)
        {
            return Outdated;
        }

        // Orleans may have given up an earlier activation in this silo, whose claim this one replaces.
        await permits.RevokeAsync(ownership.Grain);
        for (var attempt = 0; attempt < MaxAttempts && ownership.IsValid; attempt++)
        {
            var result = await connection.Keyspace.BatchAsync(
                [Conditions.Is(key, expected)], [Do.PutBytes(key, StoredValue.OfJson(ownership.Claim))], [Do.Get(key)], cancellationToken);
            if (result.Succeeded)
            {
                ownership.Revision = result.Revision.Value;
                return null;
            }

            if (ownership.InheritedRevision is not null)
            {
                return Outdated;
            }

            var entry = result.Results[0].Entry;
            if (entry is not null && await FindObstacleAsync(ownership.Grain, entry, cancellationToken) is { } obstacle)
            {
                return obstacle;
            }

            if (entry is not null && StoredValue.JsonOf<Claim>(entry).FollowsCallers)
            {
                ownership.RestsSince = silo.Time.GetTimestamp();
            }

            expected = entry?.ModifyRevision.Value ?? 0;
        }

        return "its claim has not succeeded";
    }

    /// <summary>Deletes a claim from before its type was turned off. The type cannot be on again while this ownership is valid.</summary>
    public Task DropFormerAsync(Ownership ownership, CancellationToken cancellationToken) =>
        DropAsync(ownership.Grain, _ => ownership.IsValid, cancellationToken);

    public Task ReleaseAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Owner(ownership.Grain);
        if (ownership.Successor is not { } successor)
        {
            return connection.Keyspace.TryDeleteAsync(key, new(ownership.Revision), CancellationToken.None).WaitAsync(cancellationToken);
        }

        var reservation = Claim.ReservedFor(successor) with { FollowsCallers = ownership.FollowsCallers };
        var reserve = Do.PutBytes(key, StoredValue.OfJson(reservation), ReservationTime);
        return connection.Keyspace.BatchAsync([Conditions.Is(key, ownership.Revision)], [reserve], CancellationToken.None)
            .WaitAsync(cancellationToken);
    }

    public Task DropOrphanAsync(GrainId grain, CancellationToken cancellationToken) =>
        DropAsync(grain, claim => ClaimRules.IsOrphan(silo.State, claim, activations.Find(grain)?.Id), cancellationToken);

    /// <summary>Deletes the claims of silos that are gone.</summary>
    public Task SweepAsync(CancellationToken cancellationToken) =>
        watch.View.HasManySilos ? SweepByShardsAsync(cancellationToken) : SweepAsync(LeastSweptAtOnce, cancellationToken);

    private async Task SweepByShardsAsync(CancellationToken cancellationToken)
    {
        var keyspaces = await sweeps.Client.ListKeyspacesAsync(cancellationToken);
        var shards = keyspaces?.FirstOrDefault(one => one.Name == options.Keyspace)?.ShardCount ?? 1;
        await SweepAsync(Math.Clamp(shards * SweptAtOnceInShard, LeastSweptAtOnce, MostSweptAtOnce), cancellationToken);
    }

    private Task SweepAsync(int atOnce, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        sweeps.Client.ScanPagedAsync(options.Keyspace, KeyInterval.OfPrefix(sweeps.Keys.AllOwners), false, null, cancellationToken),
        new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = cancellationToken },
        async (entry, stop) =>
        {
            if (await watch.FindSiloAsync(StoredValue.JsonOf<Claim>(entry).Silo, stop) is null)
            {
                await sweeps.Keyspace.TryDeleteAsync(StoredValue.KeyOf(entry), entry.ModifyRevision, stop);
            }
        });

    private ref VoidClaim? SlotOf(GrainId grain) => ref voidClaims[grain.GetUniformHashCode() % VoidClaimSlots];

    private ulong TakeVoidRevision(GrainId grain) =>
        Interlocked.Exchange(ref SlotOf(grain), null) is { } known && known.Grain == grain ? known.Revision : 0;

    private async Task<string?> FindObstacleAsync(GrainId grain, KeyValueEntry entry, CancellationToken cancellationToken)
    {
        var found = StoredValue.JsonOf<Claim>(entry);
        var verdict = ClaimRules.Judge(silo.State, grain, found, activations.Find(grain)?.Id);
        if (verdict == ClaimVerdict.CheckLease && await watch.FindSiloAsync(found.Silo, cancellationToken) is { } owner)
        {
            return $"silo {owner.Address} of cluster '{owner.Cluster}' owns it";
        }

        return verdict == ClaimVerdict.LeaveToSuccessor ? $"it is moving to cluster '{found.Successor}'" : null;
    }

    private async Task DropAsync(GrainId grain, Func<Claim, bool> isVoid, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Owner(grain);
        if (await connection.Keyspace.GetEntryAsync(key, cancellationToken) is { } entry && isVoid(StoredValue.JsonOf<Claim>(entry)))
        {
            await permits.RevokeAsync(grain);
            await connection.Keyspace.TryDeleteAsync(key, entry.ModifyRevision, cancellationToken);
        }
    }

    private sealed record VoidClaim(GrainId Grain, ulong Revision);
}
