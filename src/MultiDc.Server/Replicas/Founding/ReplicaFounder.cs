using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Opens replicas, and decides which store may found one. A replica that votes, forgets its vote and votes again breaks Raft. A grain that
/// is activated over an empty store has forgotten everything. So each replica has one store as its home, and only the first home uses the
/// founder's Raft id. For a keyspace, the register in the ring's shard grants it, once for the whole system. The home of one replica of a
/// shard cannot become the home of another one in the same datacenter.
/// <para>
/// A keyspace's replica is founded as soon as its store is the first home, whether or not the other replicas run. Its configuration
/// contains all of them, so to Raft a late founder is a member that was partitioned from the beginning. It uses the configuration that
/// the ring had at its first claim. That is the one that the others used, because a change of replicas keeps no replica without a home.
/// </para>
/// <para>
/// The ring's own shard has no register yet. Before one of its replicas is founded, it introduces its store to all the others, each of
/// which permanently remembers the first store that it hears of (<see cref="Introductions"/>). So a wiped or different store is refused.
/// A store that has seen a ring founds nothing, unless it had begun before. If the shard has only one replica, it founds nothing even then.
/// Empty stores can also confirm each other, so a silo on a network needs the <see cref="BootstrapMarker"/> as well.
/// Where <see cref="FoundingRule"/> says so, a keyspace's replica also introduces itself, to a majority of <em>the others</em>. Any two
/// such majorities have a member in common, which remembers only one store.
/// </para>
/// <para>
/// Replicas must also agree on which datacenters are witnesses, because replicas with different initial configurations are not one group.
/// For a keyspace, the ring says it. For the ring's own shard, the replicas compare it when they introduce themselves, and a store keeps to
/// its first agreement.
/// </para>
/// <para>
/// If a replica's home was retired (<see cref="ReplicaHomes"/>), the ring makes the next store that asks its new home. That store founds
/// nothing. It opens the replica with a new Raft id and without any members, so it has no vote until the group gives it one
/// (<see cref="Replacements.GroupJoiner"/>). So does a store to which a replica moves.
/// </para>
/// </summary>
internal sealed partial class ReplicaFounder(
    IReplicaStore store, ReplicaRecords records, HomeClaims claims, Introductions introductions, IDatacenterLinks links, IGrainFactory grains,
    FoundingTurns turns, TimeProvider time, ILogger<ReplicaFounder> logger, FoundingRivals? rivals = null)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private string? toldReason;

    /// <summary>
    /// Waits for the replica's turn to be founded. Dispose of the result to end the turn. Null if it needs none: it is already founded, or
    /// belongs to the ring's shard, which all others need.
    /// </summary>
    public async ValueTask<IDisposable?> TakeTurnAsync(ReplicaAddress replica, CancellationToken cancellationToken) =>
        replica.Shard == ShardId.Ring || await records.GetDescriptorAsync(replica) is not null ? null : await turns.TakeAsync(cancellationToken);

    /// <summary>
    /// The replica is not opened on this silo now. So another silo that founds the ring's shard must not wait for this one.
    /// </summary>
    public void StandDown(ReplicaAddress replica)
    {
        if (replica == new ReplicaAddress(ShardId.Ring, links.Local))
        {
            rivals?.StandDown();
        }
    }

    /// <summary>
    /// True if the replica's keyspace was dropped in a later ring than the silo knows. The keyspace may have been restored since.
    /// </summary>
    public async ValueTask<bool> IsRestingAsync(ReplicaAddress replica, RingVersion known) =>
        (await records.GetRestingAsync(replica)).Value > known.Value;

    /// <summary>Opens the replica if this store is its home or can become it.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="view">Learns and stores the ring by which the replica is created.</param>
    public async Task<OpenResult> TryOpenAsync(ReplicaAddress replica, RingView? view = null)
    {
        if (await records.IsDroppedAsync(replica))
        {
            return KeyspaceDropped.Of(replica);
        }

        if (await records.GetRolledBackAsync(replica, records.StoreId) is { } rolledBack)
        {
            return new Refused(rolledBack);
        }

        if (await records.GetReplacedByAsync(replica) is { } successor)
        {
            // A replica that has moved away can come back, but as another member.
            return successor.Turn == replica.Turn() ? Refused.ReplacedBy(replica, successor, records.StoreId)
                : replica.IsSeat() && await ClaimAgainAsync(replica) is { } again ? new TakenOver(again)
                : MovedAway.Of(replica, successor);
        }

        var descriptor = await records.GetDescriptorAsync(replica);
        if (descriptor is null)
        {
            var (found, problem) = await DescribeAsync(replica, view);
            if (found is null)
            {
                return problem;
            }

            if (found.DescribeOtherWitnesses(links) is { } otherwise)
            {
                return Refused.Over(replica, otherwise);
            }

            if (!found.Places.Contains(replica.Place.Seat()))
            {
                return new NotYet(found.Datacenters.Contains(replica.Datacenter)
                    ? $"keyspace '{replica.Shard.Keyspace}' has only {found.ReplicasIn(replica.Datacenter)} of each shard's replicas "
                        + $"in datacenter {replica.Datacenter}, so {replica} does not exist"
                    : $"keyspace '{replica.Shard.Keyspace}' has no replicas in datacenter {replica.Datacenter}");
            }

            if (await records.FindOtherAsync(replica, found.ReplicasIn(replica.Datacenter)) is { } other)
            {
                return new NotYet($"this store, {records.StoreId}, already has {other}, and a store takes only one replica of a shard. "
                    + $"Datacenter {replica.Datacenter} has too few silos, or they share a store")
                {
                    NeedsAnotherSilo = true,
                };
            }

            if (await BeginAsync(replica, found) is { } notBegun)
            {
                return notBegun;
            }

            if ((await records.GetMemberAsync(replica)).IsFounder)
            {
                // The keyspace's replicas may have changed since an attempt that was interrupted after its claim.
                if (await records.GetFoundingDescriptorAsync(replica) is { } first)
                {
                    found = first with { NeedsIntroductions = found.NeedsIntroductions };
                }

                if (await FoundAsync(replica, found) is { } notFounded)
                {
                    return notFounded;
                }
            }

            await records.SetFoundedAsync(replica, found);
            LogFounded(logger, replica, records.StoreId);
            descriptor = found;
        }
        else if (descriptor.DescribeOtherWitnesses(links) is { } otherwise)
        {
            return Refused.Over(replica, otherwise);
        }

        var member = await records.GetMemberAsync(replica);

        // Creating the replica here is safe even if the store crashed after the record was written: before that, the replica cannot have
        // sent anything.
        var opened = await store.OpenAsync(new(replica.ToString()), new(member.IsFounder ? descriptor.Members.Configuration : GroupConfiguration.None));
        if (member.IsFounder)
        {
            opened = await FirstSnapshot.InstallAsync(store, opened!, new(descriptor.FirstIndex));
        }

        return new Opened(opened!, descriptor, Guid.NewGuid())
        {
            Replacement = member.IsFounder ? null : member.Id,
            HasSeat = replica.IsSeat() || await records.IsSeatedAsync(replica),
        };
    }

    private async Task<OpenResult?> BeginAsync(ReplicaAddress replica, ShardDescriptor found)
    {
        if (replica.Shard == ShardId.Ring && replica.IsSeat())
        {
            return found.MayBeFounded && await introductions.TryBeginRingAsync(replica)
                ? null
                : await ReplaceRingAsync(replica, found, FoundedByOthers(replica));
        }

        if (!replica.IsSeat())
        {
            return await records.IsClaimedAsync(replica) ? null : await BeginMemberAsync(replica);
        }

        await records.SetFoundingAsync(replica, found);
        return await ClaimAsync(replica, found);
    }

    private async Task<OpenResult?> BeginMemberAsync(ReplicaAddress member)
    {
        ReplicaHome? home;
        try
        {
            home = await claims.GetHomeAsync(member);
        }
        catch (Exception exception)
        {
            return new NotYet($"cannot read from the ring which store is the home of {member}: {exception.Message}");
        }

        return await claims.TakeMemberAsync(member, home) is { } problem ? new NotYet(problem) : null;
    }

    // Null if the ring does not make this store the home again, or does not answer.
    private async Task<ReplicaAddress?> ClaimAgainAsync(ReplicaAddress seat)
    {
        try
        {
            return await DescribeAsync(seat) is { Descriptor: { } found }
                && await claims.ClaimAsync(seat, found, mayFound: false) is { Turn: > 0 } home
                && home.StoreId == records.StoreId ? await claims.TakeOverAsync(seat, home) : null;
        }
        catch (Exception exception)
        {
            claims.ReportSilence(seat, exception);
            return null;
        }
    }

    private async Task<OpenResult?> ClaimAsync(ReplicaAddress replica, ShardDescriptor found)
    {
        if (await records.IsClaimedAsync(replica))
        {
            return null;
        }

        ReplicaHome? home;
        var isRetired = false;
        try
        {
            home = await claims.ClaimAsync(replica, found, found.MayBeFounded);
            isRetired = home is null && await claims.FindOutWhetherRetiredAsync();
        }
        catch (Exception exception)
        {
            return new NotYet($"cannot register this store in the ring as the home of {replica}: {exception.Message}");
        }

        if (home?.StoreId != records.StoreId)
        {
            return home is { } other
                ? Refused.For(replica, other.StoreId, records.StoreId)
                : new NotYet(isRetired
                    ? $"this silo was removed, so it gets no replicas. Stop it. {replica} needs another silo"
                    : $"the ring has not registered this store as the home of {replica} yet") { NeedsAnotherSilo = isRetired };
        }

        if (home.Turn > 0)
        {
            return new TakenOver(await claims.TakeOverAsync(replica, home));
        }

        if (home.IsReplacement)
        {
            await records.SetReplacementAsync(replica, home);
        }
        else
        {
            await records.SetClaimedAsync(replica);
        }

        return null;
    }

    private Refused FoundedByOthers(ReplicaAddress replica) =>
        new($"this store, {records.StoreId}, is not the home of replica {replica}: it already knows a ring that others bootstrapped");

    private async Task<OpenResult?> FoundAsync(ReplicaAddress replica, ShardDescriptor found)
    {
        if (!found.NeedsIntroductions)
        {
            return null;
        }

        var isOnlyOne = replica.Shard == ShardId.Ring && found.Places.Length == 1;
        if (isOnlyOne && await records.HasSeenRingAsync())
        {
            // This store had begun while the founder was down or slow. There was no ring to see before the founder had recorded that it is
            // the home, so this store is not the founder.
            return await ReplaceRingAsync(replica, found, FoundedByOthers(replica));
        }

        var isListening = isOnlyOne && rivals?.Lone?.IsListening() == true;
        if (isOnlyOne && rivals is not null && (await rivals.FindAsync() ?? rivals.Lone?.Objection) is { } rival)
        {
            TellOnce(replica, rival);
            var wait = new NotYet(rival) { NeedsAnotherSilo = true };

            // If the shard has other replicas, they can replace one whose disk was lost.
            return rivals.HasFounder ? await ReplaceRingAsync(replica, found, wait) : wait;
        }

        if (isListening)
        {
            return new NotYet("it waits a moment for other datacenters, which may have the system already (MultiDc:FoundingDelay)");
        }

        var notFounded = await introductions.IntroduceAsync(replica, found);
        if (notFounded is null && replica.Shard == ShardId.Ring && rivals?.Marker is { } marker && !await marker.IsPresentAsync())
        {
            TellOnce(replica, BootstrapMarker.Missing);
            return new NotYet(BootstrapMarker.Missing);
        }

        if (notFounded is not Refused { IsMisconfigured: false } refused || replica.Shard != ShardId.Ring)
        {
            return notFounded;
        }

        var notReplaced = await ReplaceRingAsync(replica, found, refused);
        if (notReplaced is not null)
        {
            // Two silos that start at the same time may both begin. The replica must go to the one that the others heard of first.
            await records.SetInVainAsync(replica);
        }

        return notReplaced;
    }

    private void TellOnce(ReplicaAddress replica, string reason)
    {
        if (toldReason != reason)
        {
            toldReason = reason;
            LogWaiting(logger, replica, reason);
        }
    }

    // The ring's own shard contains the register. If it answers, the shard exists, and need not be founded.
    private async Task<OpenResult?> ReplaceRingAsync(ReplicaAddress replica, ShardDescriptor found, OpenResult otherwise)
    {
        try
        {
            var home = await claims.ClaimAsync(replica, found, mayFound: false);
            if (home is null && otherwise is Refused { IsOutside: true } refused)
            {
                return new NotYet(refused.Detail) { NeedsAnotherSilo = true };
            }

            if (home is { Turn: > 0 } && home.StoreId == records.StoreId)
            {
                return new TakenOver(await claims.TakeOverAsync(replica, home));
            }

            if (home is not { IsReplacement: true } || home.StoreId != records.StoreId)
            {
                return otherwise;
            }

            await records.SetReplacementAsync(replica, home);
            return null;
        }
        catch (Exception exception)
        {
            claims.ReportSilence(replica, exception);
            return otherwise;
        }
    }

    private async Task<(ShardDescriptor? Descriptor, OpenResult Problem)> DescribeAsync(ReplicaAddress replica, RingView? view = null)
    {
        var shard = replica.Shard;
        if (shard == ShardId.Ring && replica.Place.Seat().IsFirst)
        {
            return await records.GetAgreedRingAsync() is { } agreed && !agreed.Witnesses.SequenceEqual(links.Witnesses)
                ? (null, Refused.Over(replica, ShardDescriptor.DescribeOtherWitnesses(
                    "the datacenters have agreed on", agreed.Witnesses, links.Witnesses)))
                : (introductions.ConfiguredRing, null!);
        }

        RingSnapshot? ring;
        try
        {
            ring = await grains.GetGrain<IRingGrain>(links.Local.Value).GetSnapshotAsync(default).WaitAsync(CallTimeout, time);
        }
        catch (Exception exception)
        {
            return (null, new NotYet($"the ring does not answer: {exception.Message}"));
        }

        if (ring is null)
        {
            return (null, new NotYet("this silo does not know the ring yet"));
        }

        // A replica may vote before its silo next asks for the ring. If the ring grain's silo is lost then, nobody else would know that the
        // replica exists. For the ring's own shard that is final: only the ring says where to ask for the ring.
        if (view is not null && ring.TryGetGroup(shard.Keyspace, out _))
        {
            view.Learn(ring);
            await view.StoreAsync(ring);
            if (shard == ShardId.Ring)
            {
                await records.SetRingSeenAsync();
            }
        }

        return ring.HasDropped(shard.Keyspace) ? (null, KeyspaceDropped.Of(replica))
            : !ring.TryGetGroup(shard.Keyspace, out var keyspace) ? (null, new NotYet($"there is no keyspace '{shard.Keyspace}'"))
            : shard.Number >= keyspace.ShardCount ? (null, new NotYet($"keyspace '{shard.Keyspace}' has {keyspace.ShardCount} shards"))
            : keyspace.Places.Contains(replica.Place.Seat()) && !keyspace.Changed.Places.Contains(replica.Place.Seat())
                ? (null, new NotYet($"keyspace '{shard.Keyspace}' shall not have replica {replica.Seat()} any more"))
            : (new(keyspace.RangeOf(shard.Number), keyspace.Datacenters, keyspace.Witnesses.IsDefault ? [] : keyspace.Witnesses)
            {
                Replicas = keyspace.HasOneReplicaEach ? [] : keyspace.Replicas,
                FirstIndex = keyspace.FirstIndex,
                IsChild = !keyspace.Ancestors.IsEmpty,
                MayBeFounded = !keyspace.IsChangingReplicas && shard != ShardId.Ring,
                NeedsIntroductions = shard == ShardId.Ring || FoundingRule.FindReasonForIntroductions(ring, links) is not null,
            }, null!);
    }

    [LoggerMessage(1040, LogLevel.Information, "Replica {Replica} was created on store {StoreId}")]
    private static partial void LogFounded(ILogger logger, ReplicaAddress replica, Guid storeId);

    [LoggerMessage(1046, LogLevel.Warning, "Replica {Replica} is not created here: {Reason}")]
    private static partial void LogWaiting(ILogger logger, ReplicaAddress replica, string reason);
}
