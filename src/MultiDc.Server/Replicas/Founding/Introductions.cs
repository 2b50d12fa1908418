using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// The introductions of replicas that are to be founded. Each replica durably and permanently remembers the first store that it hears of as
/// the home of another one, see <see cref="ReplicaFounder"/>.
/// </summary>
internal sealed partial class Introductions(
    ReplicaRecords records, IDatacenterLinks links, SiloAuthenticator gate, FirstStartNotice notice, TimeProvider time,
    ILogger<Introductions> logger)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Introduces this store to the other founding replicas of the shard.</summary>
    /// <returns>Null if enough of them have confirmed it as the replica's home, so that it may be founded.</returns>
    public async Task<OpenResult?> IntroduceAsync(ReplicaAddress replica, ShardDescriptor descriptor)
    {
        var peers = descriptor.Places.Where(place => place != replica.Place).ToArray();
        if (peers.Length == 0)
        {
            return null;
        }

        var answers = await Task.WhenAll(peers.Select(other => IntroduceAsync(replica, other, descriptor.Witnesses)));
        if (answers.FirstOrDefault(static a => a?.OtherWitnesses is not null)?.OtherWitnesses is { } others)
        {
            return Refused.Over(replica, ShardDescriptor.DescribeOtherWitnesses("another datacenter has", others, descriptor.Witnesses));
        }

        if (answers.FirstOrDefault(a => a is not null && a.HomeOfCaller != records.StoreId) is { } refusal)
        {
            return refusal.HomeOfCaller == default
                ? new Refused(
                    (refusal.IsOutside
                        ? $"the system was bootstrapped without datacenter {replica.Datacenter}. So the group of {replica.Shard} exists, "
                        : $"store {refusal.StoreId} has replaced a founding member of {replica.Shard}. So the group exists, ")
                    + $"and this store, {records.StoreId}, is not a member") { IsOutside = refusal.IsOutside }
                : Refused.For(replica, refusal.HomeOfCaller, records.StoreId);
        }

        // The ring's own shard has no register that could prevent a second founding, so all must remember the first.
        var remembering = answers.Count(static a => a is not null);
        var needed = replica.Shard == ShardId.Ring ? peers.Length : (peers.Length / 2) + 1;
        if (remembering >= needed)
        {
            return null;
        }

        var missing = peers.Where((_, i) => answers[i] is null).ToArray();
        if (replica.Shard == ShardId.Ring)
        {
            notice.StillWaitFor(missing.Select(static peer => peer.Datacenter));
        }

        return new NotYet($"{remembering} of {peers.Length} other replicas have confirmed this store as the home of {replica}; "
            + $"{needed} are needed. Missing: {string.Join(", ", missing.Select(Describe))}");

        string Describe(ReplicaPlace peer) =>
            links.TryGetLink(peer.Datacenter, out var link) && link.Trouble is { } trouble ? $"{peer} ({trouble})" : $"{peer}";
    }

    // Null if there is no answer, or one from a store that is not the home of that replica. Such an answer does not count.
    private async Task<IntroductionReply?> IntroduceAsync(
        ReplicaAddress replica, ReplicaPlace other, ImmutableArray<DatacenterId> witnesses)
    {
        var peerAddress = ReplicaAddress.Of(replica.Shard, other);
        if (!links.TryGetLink(other.Datacenter, out var link) || !link.TryGetGrain<IReplicaPeerGrain>(peerAddress.ToString(), out var peer))
        {
            return null;
        }

        try
        {
            var reply = await peer.IntroduceAsync(replica.Datacenter, records.StoreId, witnesses, gate.Own, replica.Ordinal)
                .WaitAsync(CallTimeout, time);
            return reply.OtherWitnesses is not null || reply.HomeOfCaller == default
                || await records.RememberHomeAsync(peerAddress, reply.StoreId) == reply.StoreId
                ? reply
                : null;
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, replica, other, exception.Message);
            notice.Note(other.Datacenter, exception is UnauthorizedAccessException or InvalidOperationException ? exception.Message : null);
            return null;
        }
    }

    /// <summary>Answers the introduction of another replica of the group, on behalf of <paramref name="replica"/>.</summary>
    /// <exception cref="InvalidOperationException">This store is not the replica's home.</exception>
    public async Task<IntroductionReply> AnswerAsync(
        ReplicaAddress replica, ReplicaPlace from, Guid storeId, ImmutableArray<DatacenterId> witnesses)
    {
        if (await records.IsDroppedAsync(replica))
        {
            throw new InvalidOperationException($"{KeyspaceDropped.Of(replica).Detail}, so replica {replica} no longer answers");
        }

        if (!(await records.GetMemberAsync(replica)).IsFounder && replica.Shard == ShardId.Ring)
        {
            // This replica remembers no homes, so its answer does not help to found anything. But it shows the caller that the group
            // exists.
            return new(records.StoreId, default, null);
        }

        if (!(await records.GetMemberAsync(replica)).IsFounder
            || !await (replica.Shard == ShardId.Ring ? MayAnswerForRingAsync(replica) : records.IsClaimedAsync(replica)))
        {
            throw new InvalidOperationException($"store {records.StoreId} is not the home of replica {replica}, and cannot answer for it");
        }

        if (replica.Shard == ShardId.Ring && await records.GetDescriptorAsync(replica) is { } founded && !founded.Places.Contains(from))
        {
            return new(records.StoreId, default, null) { IsOutside = true };
        }

        return replica.Shard == ShardId.Ring && await AgreeOnWitnessesAsync(replica, witnesses) is { } others
            ? new(records.StoreId, default, others)
            : new(records.StoreId, await records.RememberHomeAsync(ReplicaAddress.Of(replica.Shard, from), storeId), null);
    }

    /// <summary>
    /// True if this store may answer for <paramref name="replica"/>: what it remembers of the other replicas is that replica's memory.
    /// </summary>
    public async ValueTask<bool> MaySpeakForAsync(ReplicaAddress replica) =>
        await records.GetHoldingAsync(replica) >= (replica.Shard == ShardId.Ring ? ReplicaHolding.Founding : ReplicaHolding.Claimed)
        && await records.GetRolledBackAsync(replica, records.StoreId) is null;

    /// <summary>
    /// Lets this store take part in founding the ring's own shard. False if it has seen a ring that others founded. This is stored before
    /// the replica sends or answers anything, and therefore before there can be a ring to see.
    /// </summary>
    public async ValueTask<bool> TryBeginRingAsync(ReplicaAddress replica)
    {
        if (await records.GetHoldingAsync(replica) == ReplicaHolding.Nothing)
        {
            if (await records.HasSeenRingAsync())
            {
                return false;
            }

            await records.SetFoundingAsync(replica);
        }

        return true;
    }

    // A store that began in vain is not the home. If there is a ring, it has a home here, which may be down now. That one remembers who the
    // other founders are, and this store does not.
    private async ValueTask<bool> MayAnswerForRingAsync(ReplicaAddress replica) =>
        await TryBeginRingAsync(replica)
        && (await records.GetDescriptorAsync(replica) is not null
            || !await records.IsInVainAsync(replica)
            || !await records.HasSeenRingAsync());

    // Null if they agree, which is permanent. Otherwise the witnesses that this store knows.
    private async ValueTask<ImmutableArray<DatacenterId>?> AgreeOnWitnessesAsync(
        ReplicaAddress replica, ImmutableArray<DatacenterId> witnesses)
    {
        var own = await records.GetDescriptorAsync(replica) ?? await records.GetAgreedRingAsync() ?? ConfiguredRing;
        if (own.Witnesses.SequenceEqual(witnesses))
        {
            own = await records.AgreeOnRingAsync(own);
        }

        return own.Witnesses.SequenceEqual(witnesses) ? null : own.Witnesses;
    }

    /// <summary>The ring's own shard as this silo's configuration would found it.</summary>
    public ShardDescriptor ConfiguredRing => new(HashRange.Full, [.. links.FoundingDatacenters.Order()], links.Witnesses);

    [LoggerMessage(1041, LogLevel.Debug, "Replica {Replica}: no answer from {Other} to its introduction: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, ReplicaAddress replica, ReplicaPlace other, string reason);
}
