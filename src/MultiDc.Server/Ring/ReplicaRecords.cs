using System.Buffers.Binary;
using System.Text;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Ring;

/// <summary>What a store has of a replica, from least to most.</summary>
internal enum ReplicaHolding
{
    /// <summary>
    /// Nothing, and the store cannot become the replica's home: it is the home of another replica of the shard, or was retired.
    /// </summary>
    Apart = -2,

    /// <summary>
    /// Nothing, and the store cannot become the home while the others know another one. If that one is lost, this store takes its place. So
    /// it comes before those that are <see cref="Apart"/>.
    /// </summary>
    InVain = -1,

    /// <summary>Nothing.</summary>
    Nothing = 0,

    /// <summary>The store has asked to become the home, and does not know yet whether it will.</summary>
    Founding,

    /// <summary>The ring names the store as the home, but not all other replicas know it yet.</summary>
    Claimed,

    /// <summary>
    /// The store is the home. If it replaces earlier homes, its value is greater by their number, see
    /// <see cref="ReplicaRecords.GetHoldingAsync(ReplicaAddress)"/>.
    /// </summary>
    Founded,
}

/// <summary>
/// The records that a silo's store keeps of replicas, besides their logs. Each is written once. <c>RollbackDetector</c> keeps
/// what changes.
/// </summary>
internal sealed class ReplicaRecords(IReplicaStore store)
{
    private const string AgreedRing = "ring-agreed";

    public Guid StoreId => store.Identity.StoreId;

    /// <summary>The descriptor of a replica that was founded on this store. Null if it was not.</summary>
    public async ValueTask<ShardDescriptor?> GetDescriptorAsync(ReplicaAddress replica) =>
        await store.GetRecordAsync($"founded/{replica}") is { } bytes ? ShardDescriptor.Deserialize(bytes.Span) : null;

    /// <summary>Records permanently that this store is the replica's home.</summary>
    public async ValueTask SetFoundedAsync(ReplicaAddress replica, ShardDescriptor descriptor) =>
        await store.AddRecordAsync($"founded/{replica}", descriptor.Serialize());

    /// <summary>Records that this store is about to ask the others to accept it as the replica's home.</summary>
    public async ValueTask SetFoundingAsync(ReplicaAddress replica) => await store.AddRecordAsync($"founding/{replica}", ReadOnlyMemory<byte>.Empty);

    /// <summary>Records that this store is about to claim a replica of a shard that has this descriptor now.</summary>
    public async ValueTask SetFoundingAsync(ReplicaAddress replica, ShardDescriptor descriptor) =>
        await store.AddRecordAsync($"founding/{replica}", descriptor.Serialize());

    /// <summary>The shard's descriptor when this store first claimed the replica. Null if none was recorded.</summary>
    public async ValueTask<ShardDescriptor?> GetFoundingDescriptorAsync(ReplicaAddress replica) =>
        await store.GetRecordAsync($"founding/{replica}") is { IsEmpty: false } bytes ? ShardDescriptor.Deserialize(bytes.Span) : null;

    /// <summary>Records that the ring's shard names this store as the replica's home.</summary>
    public async ValueTask SetClaimedAsync(ReplicaAddress replica) => await store.AddRecordAsync($"claimed/{replica}", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetClaimedAsync"/> was called.</summary>
    public async ValueTask<bool> IsClaimedAsync(ReplicaAddress replica) => await store.GetRecordAsync($"claimed/{replica}") is not null;

    /// <summary>Records that this silo has seen a ring, so the ring's shard already has homes.</summary>
    public async ValueTask SetRingSeenAsync() => await store.AddRecordAsync("ring-seen", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetRingSeenAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> HasSeenRingAsync() => await store.GetRecordAsync("ring-seen") is not null;

    /// <summary>Records that an operator lets this store found a new system.</summary>
    public async ValueTask SetBootstrapAllowedAsync() => await store.AddRecordAsync("bootstrap-allowed", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetBootstrapAllowedAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsBootstrapAllowedAsync() => await store.GetRecordAsync("bootstrap-allowed") is not null;

    /// <summary>
    /// The descriptor of the ring's shard on which this store has agreed with another. One of them may have founded the shard with it. Null
    /// if there was no agreement.
    /// </summary>
    public async ValueTask<ShardDescriptor?> GetAgreedRingAsync() =>
        await store.GetRecordAsync(AgreedRing) is { } bytes ? ShardDescriptor.Deserialize(bytes.Span) : null;

    /// <summary>Records an agreement on the ring's shard, unless there already is one.</summary>
    /// <returns>The one that is remembered.</returns>
    public async ValueTask<ShardDescriptor> AgreeOnRingAsync(ShardDescriptor descriptor) =>
        ShardDescriptor.Deserialize((await store.AddRecordAsync(AgreedRing, descriptor.Serialize())).Span);

    /// <summary>
    /// What the store has of the replica. A later home has more than an earlier one. So if a replaced store comes back and does not know it
    /// yet, it does not get the replica.
    /// </summary>
    public async ValueTask<ReplicaHolding> GetHoldingAsync(ReplicaAddress replica)
    {
        var own = await GetOwnHoldingAsync(replica);
        if (await FindMemberAsync(replica) is not { } member)
        {
            return own;
        }

        // Until the member has the seat, callers go to the one that still has it.
        var holding = await GetOwnHoldingAsync(member);
        var ofSeat = await IsSeatedAsync(member) || holding < ReplicaHolding.Claimed ? holding : ReplicaHolding.Claimed;
        return own > ofSeat ? own : ofSeat;
    }

    /// <summary>
    /// The last member of the seat that this store is or was home to, besides the seat's first one. Null if there is none, or if
    /// <paramref name="seat"/> is not a seat.
    /// </summary>
    public async ValueTask<ReplicaAddress?> FindMemberAsync(ReplicaAddress seat) =>
        seat.IsSeat() && await store.GetRecordAsync(MemberKey(seat)) is { } bytes
            ? seat.Member(BinaryPrimitives.ReadInt32LittleEndian(bytes.Span))
            : null;

    /// <summary>The member on this store that has taken over the seat, or will. Null if there is none.</summary>
    public async ValueTask<ReplicaAddress?> FindOccupantAsync(ReplicaAddress seat) =>
        await FindMemberAsync(seat) is { } member && await GetOwnHoldingAsync(member) >= ReplicaHolding.Claimed ? member : null;

    /// <summary>Records that the ring names this store as the home of a member that takes a seat over.</summary>
    public async ValueTask SetMemberAsync(ReplicaAddress member, ReplicaHome home)
    {
        await SetReplacementAsync(member, home);
        await SetClaimedAsync(member);
        var turn = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(turn, member.Turn());
        await store.PutRecordAsync(MemberKey(member.Seat()), turn);
    }

    /// <summary>Records that the member has its seat.</summary>
    public async ValueTask SetSeatedAsync(ReplicaAddress member) =>
        await store.AddRecordAsync(SeatedKey(member), ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetSeatedAsync"/> was called.</summary>
    public async ValueTask<bool> IsSeatedAsync(ReplicaAddress member) => await store.GetRecordAsync(SeatedKey(member)) is not null;

    private async ValueTask<ReplicaHolding> GetOwnHoldingAsync(ReplicaAddress replica) =>
        await GetReplacedByAsync(replica) is not null || await IsDroppedAsync(replica) ? ReplicaHolding.Nothing
        : await store.GetRecordAsync($"founded/{replica}") is not null ? ReplicaHolding.Founded + await GetGenerationAsync(replica)
        : await IsClaimedAsync(replica) ? ReplicaHolding.Claimed
        : await store.GetRecordAsync($"founding/{replica}") is not null ? ReplicaHolding.Founding
        : ReplicaHolding.Nothing;

    /// <summary>
    /// What this store has of the replica, for placement. If the store cannot become its home, because it is the home of another replica of
    /// the shard in this datacenter or was retired, the result is <see cref="ReplicaHolding.Apart"/>. If the
    /// store has learned that it cannot found the replica, the result is <see cref="ReplicaHolding.InVain"/>. A home that is slow to answer
    /// counts as having nothing, and must still come first. Otherwise the replica would be refused here again and again, while its home
    /// waits.
    /// </summary>
    /// <param name="replica">The replica.</param>
    /// <param name="replicas">The number of the shard's replicas in the datacenter.</param>
    public async ValueTask<ReplicaHolding> GetHoldingAsync(ReplicaAddress replica, int replicas)
    {
        var own = await GetHoldingAsync(replica);
        return own < ReplicaHolding.Claimed && (await FindOtherAsync(replica, replicas) is not null || await IsRetiredAsync())
                ? ReplicaHolding.Apart
            : own == ReplicaHolding.Founding && await IsInVainAsync(replica) ? ReplicaHolding.InVain
            : own;
    }

    /// <summary>Records that this store cannot found the replica, because the other replicas know another store as its home.</summary>
    public async ValueTask SetInVainAsync(ReplicaAddress replica) => await store.AddRecordAsync(InVainKey(replica), ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetInVainAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsInVainAsync(ReplicaAddress replica) => await store.GetRecordAsync(InVainKey(replica)) is not null;

    /// <summary>Another replica of the same shard and datacenter that has this store as its home. Null if there is none.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="replicas">The number of the shard's replicas in the datacenter.</param>
    public async ValueTask<ReplicaAddress?> FindOtherAsync(ReplicaAddress replica, int replicas)
    {
        for (var ordinal = 1; ordinal <= replicas; ordinal++)
        {
            if (ordinal != replica.Seat().Ordinal && replica with { Ordinal = ordinal } is var other
                && await GetHoldingAsync(other) >= ReplicaHolding.Claimed)
            {
                return other;
            }
        }

        return null;
    }

    /// <summary>The store that this one remembers as the home of another replica. Null if it remembers none.</summary>
    public async ValueTask<Guid?> GetHomeAsync(GroupMember other) =>
        await store.GetRecordAsync($"home/{other}") is { } bytes ? new Guid(bytes.Span) : null;

    /// <summary>Remembers a replica's home, unless it already remembers one.</summary>
    /// <returns>The one that is remembered.</returns>
    public async ValueTask<Guid> RememberHomeAsync(GroupMember other, Guid storeId) =>
        new((await store.AddRecordAsync($"home/{other}", storeId.ToByteArray())).Span);

    /// <summary>Records that this store has replaced another one as the replica's home, according to the ring.</summary>
    public async ValueTask SetReplacementAsync(ReplicaAddress replica, ReplicaHome home) => await store.AddRecordAsync($"replacement/{replica}", home.Serialize());

    /// <summary>The Raft member that the replica is on this store.</summary>
    public async ValueTask<GroupMember> GetMemberAsync(ReplicaAddress replica) =>
        await GetGenerationAsync(replica) == 0 ? replica : new GroupMember(replica, GroupMembers.IdOf(replica.Place, StoreId));

    private async ValueTask<int> GetGenerationAsync(ReplicaAddress replica) =>
        await store.GetRecordAsync($"replacement/{replica}") is { } bytes ? ReplicaHome.Deserialize(bytes).Generation : 0;

    /// <summary>The store that has permanently replaced this one. Null if none has.</summary>
    public async ValueTask<ReplicaHome?> GetReplacedByAsync(ReplicaAddress replica) =>
        await store.GetRecordAsync($"replaced/{replica}") is { } bytes ? ReplicaHome.Deserialize(bytes) : null;

    /// <summary>Records that another store has replaced this one, according to the ring.</summary>
    public async ValueTask SetReplacedAsync(ReplicaAddress replica, ReplicaHome home) => await store.AddRecordAsync($"replaced/{replica}", home.Serialize());

    /// <summary>Records that the replica's keyspace was dropped. This store never opens, founds or answers for it again.</summary>
    public async ValueTask SetDroppedAsync(ReplicaAddress replica) => await store.AddRecordAsync($"dropped/{replica}", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetDroppedAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsDroppedAsync(ReplicaAddress replica) => await store.GetRecordAsync($"dropped/{replica}") is not null;

    /// <summary>
    /// Records that a ring has dropped the replica's keyspace, so that it can be restored. This store does not open the replica before its
    /// silo knows that ring or a later one.
    /// </summary>
    public async ValueTask SetRestingAsync(ReplicaAddress replica, RingVersion ring)
    {
        var version = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(version, ring.Value);
        await store.PutRecordAsync(RestingKey(replica), version);
    }

    /// <summary>The last ring that was given to <see cref="SetRestingAsync"/>. Zero if there was none.</summary>
    public async ValueTask<RingVersion> GetRestingAsync(ReplicaAddress replica) =>
        new(await store.GetRecordAsync(RestingKey(replica)) is { } bytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes.Span) : 0);

    /// <summary>Records how much the replica holds. Each call replaces the record.</summary>
    public ValueTask SetSizeAsync(ReplicaAddress replica, ReadOnlyMemory<byte> size) => store.PutRecordAsync($"size/{replica}", size);

    /// <summary>The last record that was given to <see cref="SetSizeAsync"/>. Null if there was none.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetSizeAsync(ReplicaAddress replica) => store.GetRecordAsync($"size/{replica}");

    /// <summary>Records how far the replica's log is purged. Each call replaces the record.</summary>
    public ValueTask SetPurgeMarkAsync(ReplicaAddress replica, PurgeMark mark) => store.PutRecordAsync($"purged/{replica}", mark.Encode());

    /// <summary>The last mark that was given to <see cref="SetPurgeMarkAsync"/>. Zero if there was none.</summary>
    public async ValueTask<PurgeMark> GetPurgeMarkAsync(ReplicaAddress replica) =>
        await store.GetRecordAsync($"purged/{replica}") is { } bytes && PurgeMark.Decode(bytes.Span) is { } mark ? mark : default;

    /// <summary>Records that a dropped replica is erased.</summary>
    public async ValueTask SetErasedAsync(ReplicaAddress replica) => await store.AddRecordAsync($"erased/{replica}", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetErasedAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsErasedAsync(ReplicaAddress replica) => await store.GetRecordAsync($"erased/{replica}") is not null;

    /// <summary>Records that this store is registered in the ring.</summary>
    public async ValueTask SetRegisteredAsync() => await store.AddRecordAsync("registered", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetRegisteredAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsRegisteredAsync() => await store.GetRecordAsync("registered") is not null;

    /// <summary>Records that this store was retired. It keeps what it has, but can become the home of nothing.</summary>
    public async ValueTask SetRetiredAsync() => await store.AddRecordAsync("retired", ReadOnlyMemory<byte>.Empty);

    /// <summary>True if <see cref="SetRetiredAsync"/> was ever called for this store.</summary>
    public async ValueTask<bool> IsRetiredAsync() => await store.GetRecordAsync("retired") is not null;

    /// <summary>
    /// Why it is known that a store, this one or another, has lost what the replica had promised. Null if it is not known.
    /// </summary>
    public async ValueTask<string?> GetRolledBackAsync(GroupMember replica, Guid storeId) =>
        await store.GetRecordAsync(RolledBackKey(replica, storeId)) is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;

    /// <summary>Records that the replica must never take part again from this store.</summary>
    /// <returns>The first reason that was recorded.</returns>
    public async ValueTask<string> AddRolledBackAsync(GroupMember replica, Guid storeId, string detail) =>
        Encoding.UTF8.GetString((await store.AddRecordAsync(RolledBackKey(replica, storeId), Encoding.UTF8.GetBytes(detail))).Span);

    private static string MemberKey(ReplicaAddress seat) => $"member/{seat}";

    private static string SeatedKey(ReplicaAddress member) => $"seated/{member}";

    private static string RestingKey(ReplicaAddress replica) => $"resting/{replica}";

    private static string InVainKey(ReplicaAddress replica) => $"founding-in-vain/{replica}";

    private static string RolledBackKey(GroupMember replica, Guid storeId) => $"rolled-back/{replica.Replica}/{storeId}";
}
