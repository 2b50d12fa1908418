using System.Collections.Immutable;
using MultiDc.Ring;
using Orleans.Concurrency;

namespace MultiDc.Server.Basics;

/// <summary>
/// A replica as the other replicas of its group see it. The grain that implements <see cref="Grains.IReplicaGrain"/> implements this too,
/// with the same key. If the caller is not a silo of this system, every method throws <see cref="UnauthorizedAccessException"/>, or drops
/// the message.
/// </summary>
[Alias("MultiDc.IReplicaPeerGrain")]
internal interface IReplicaPeerGrain : IGrainWithStringKey
{
    /// <summary>Delivers Raft messages. The sender does not learn whether they have arrived.</summary>
    [OneWay, AlwaysInterleave, Alias("Deliver")]
    Task DeliverAsync(ReplicaFrame frame, SiloCredential credential);

    /// <summary>Returns for each stamp whether a replica of this grain's silo has it now. Any shard's may be among them.</summary>
    [AlwaysInterleave, Alias("Probe")]
    Task<ImmutableArray<bool>> ProbeAsync(ImmutableArray<ReplicaStamp> stamps, SiloCredential credential);

    /// <summary>Delivers a part of a snapshot.</summary>
    [AlwaysInterleave, Alias("DeliverChunk")]
    Task<SnapshotChunkReply> DeliverChunkAsync(SnapshotChunk chunk, SiloCredential credential);

    /// <summary>
    /// Returns a page of the watch history. Null if this replica cannot answer yet.
    /// </summary>
    [AlwaysInterleave, Alias("GetOlderChanges")]
    Task<OlderChanges?> GetOlderChangesAsync(OlderChangesRequest request, SiloCredential credential);

    /// <summary>
    /// Returns the read index, if this replica is the leader and a majority confirms that after this call has arrived (dissertation §6.4).
    /// </summary>
    /// <param name="timeout">The time limit.</param>
    /// <param name="credential">The caller's credential.</param>
    /// <returns>The index. Null if this replica is not the leader, or cannot confirm it.</returns>
    [AlwaysInterleave, Alias("GetReadIndex")]
    Task<ulong?> GetReadIndexAsync(TimeSpan timeout, SiloCredential credential);

    /// <summary>
    /// Returns the remaining time of the shard's leases by this replica's clock, even if it is not the leader. Fails while the replica is
    /// not running.
    /// </summary>
    [AlwaysInterleave, Alias("GetRemainingLeases")]
    Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync(SiloCredential credential);

    /// <summary>
    /// Introduces the store of a replica that is about to be founded. The answer is durable: the first store that is introduced for a
    /// replica stays its home, see <c>ReplicaFounder</c>. <paramref name="witnesses"/> are the group's witnesses as the
    /// caller knows them. <paramref name="ordinal"/> is the number of the caller among its datacenter's replicas; 0: the first.
    /// </summary>
    [AlwaysInterleave, Alias("Introduce")]
    Task<IntroductionReply> IntroduceAsync(DatacenterId from, Guid storeId, ImmutableArray<DatacenterId> witnesses, SiloCredential credential, int ordinal);

    /// <summary>
    /// Presents an opened replica, with the state of its store, before it takes part. Every store that is a home answers, even if its own
    /// opening does not take part yet, so that a whole system can start together. See <c>RollbackDetector</c>.
    /// </summary>
    [AlwaysInterleave, Alias("Present")]
    Task<PresentationReply> PresentAsync(DatacenterId from, Presentation presentation, SiloCredential credential);

    /// <summary>
    /// Requests the next step into the group for a store that has replaced a lost one as the home of a replica. For the ordinal see
    /// <see cref="IntroduceAsync"/>.
    /// </summary>
    [AlwaysInterleave, Alias("Join")]
    Task<JoinReply> JoinAsync(DatacenterId from, Guid storeId, bool isWitness, SiloCredential credential, int ordinal);

    /// <summary>Ends the admission of a member whose silo does not come back, see <c>GroupAdmission.GiveUpAsync</c>.</summary>
    [AlwaysInterleave, Alias("GiveUpJoining")]
    Task<JoinReply> GiveUpJoiningAsync(DatacenterId datacenter, int ordinal, Guid storeId, SiloCredential credential);

    /// <summary>How much has arrived of the snapshot that this replica gets now. Null: none is on its way.</summary>
    [AlwaysInterleave, Alias("GetArrived")]
    Task<ArrivedPart?> GetArrivedAsync(SiloCredential credential);

    /// <summary>The bytes of all keys and values. Null if they are not counted yet: this call begins to count them.</summary>
    [AlwaysInterleave, Alias("GetSize")]
    Task<long?> GetSizeAsync(SiloCredential credential);

    /// <summary>
    /// Begins to hand the leadership to a datacenter. False if no replica there is ready, or an operator prefers any datacenter.
    /// </summary>
    [AlwaysInterleave, Alias("MoveLeader")]
    Task<bool> MoveLeaderAsync(DatacenterId to, SiloCredential credential);

    /// <summary>The seats of the group's voters, if this replica leads. Default: it does not, or they are changing.</summary>
    [AlwaysInterleave, Alias("GetSeats")]
    Task<ImmutableArray<string>> GetSeatsAsync(SiloCredential credential);

    /// <summary>
    /// Takes the next step to give the group the replicas that its keyspace shall have, see <c>GroupAdmission.SetReplicasAsync</c>.
    /// </summary>
    [AlwaysInterleave, Alias("SetReplicas")]
    Task<JoinReply> SetReplicasAsync(KeyspaceDescriptor keyspace, SiloCredential credential);

    /// <summary>
    /// Permanently ends the replica if its keyspace was dropped. It no longer answers, and its data is erased from the store.
    /// </summary>
    /// <returns>True if it has ended durably. False also if its home is not this silo's store.</returns>
    [AlwaysInterleave, Alias("EndIfDropped")]
    Task<bool> EndIfDroppedAsync(SiloCredential credential);
}

/// <summary>The answer to an introduction.</summary>
/// <param name="StoreId">The answering replica's own store.</param>
/// <param name="HomeOfCaller">The store that it now remembers as the caller's home.</param>
/// <param name="OtherWitnesses">
/// The witnesses that the answering replica knows, if they differ from the caller's. Then it does not remember the caller's store.
/// Otherwise null.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.IntroductionReply")]
internal sealed record IntroductionReply(
    [property: Id(0)] Guid StoreId, [property: Id(1)] Guid HomeOfCaller, [property: Id(2)] ImmutableArray<DatacenterId>? OtherWitnesses)
{
    /// <summary>True if the group was founded without the caller's datacenter.</summary>
    [Id(3)]
    public bool IsOutside { get; init; }
}

/// <summary>A part of a snapshot that has arrived.</summary>
/// <param name="Bytes">Its size.</param>
/// <param name="Took">The time since its first chunk.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ArrivedPart")]
internal sealed record ArrivedPart([property: Id(0)] long Bytes, [property: Id(1)] TimeSpan Took);
