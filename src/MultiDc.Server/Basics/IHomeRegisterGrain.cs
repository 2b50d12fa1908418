using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Server.Basics;

/// <summary>
/// The register of each replica's home, on which the whole system agrees, see <c>ReplicaHomes</c>. The grain that implements
/// <see cref="Grains.IRingGrain"/> implements this too, with the same key. Every method with a credential throws
/// <see cref="UnauthorizedAccessException"/> if the caller is not a silo of this system, and another exception if the ring's shard does not
/// answer.
/// </summary>
[Alias("MultiDc.IHomeRegisterGrain")]
internal interface IHomeRegisterGrain : IGrainWithStringKey
{
    /// <summary>
    /// Makes the store the replica's home. Does nothing if the replica has another home that was not retired, or if the store is the home
    /// of one of the other replicas that the caller names.
    /// </summary>
    /// <returns>The home. Null if there is none, or if it is not known now.</returns>
    [Alias("ClaimHome")]
    Task<ReplicaHome?> ClaimAsync(string replica, Guid storeId, bool mayFound, SiloCredential credential, ImmutableArray<string> apartFrom);

    /// <summary>The replica's home. Null if it has none.</summary>
    [Alias("GetHome")]
    Task<ReplicaHome?> GetHomeAsync(string replica, SiloCredential credential);

    /// <summary>Begins to move a replica to another store, see <c>ReplicaHomes.BeginMoveAsync</c>.</summary>
    [Alias("BeginMove")]
    Task<ReplicaHome?> BeginMoveAsync(string seat, Guid from, Guid to, ImmutableArray<string> apartFrom, SiloCredential credential);

    /// <summary>Gives a member its seat, see <c>ReplicaHomes.CompleteMoveAsync</c>.</summary>
    [Alias("CompleteMove")]
    Task<bool> CompleteMoveAsync(string member, Guid storeId, SiloCredential credential);

    /// <summary>Registers the store of a silo in this datacenter.</summary>
    /// <returns>True if nothing is left to do.</returns>
    [Alias("RegisterStore")]
    Task<bool> RegisterStoreAsync(string silo, Guid storeId, bool isNew, SiloCredential credential);

    /// <summary>True if the store was retired, so that it can become the home of nothing.</summary>
    [Alias("IsRetired")]
    Task<bool> IsRetiredAsync(Guid storeId, SiloCredential credential);

    /// <summary>True if the ring's shard still has the keyspace like this.</summary>
    [Alias("IsCurrent")]
    Task<bool> IsCurrentAsync(KeyspaceDescriptor keyspace, SiloCredential credential);

    /// <summary>Begins to give a keyspace, or all, other replicas, see <c>ReplicaOrders.AlterAsync</c>.</summary>
    [Alias("AlterReplicas")]
    Task<OperatorReply> AlterReplicasAsync(
        string? keyspace, ImmutableArray<DatacenterId> datacenters, ImmutableArray<int> replicas, SiloCredential credential);

    /// <summary>Begins to move all replicas of a datacenter, see <c>ReplicaOrders.ReplaceAsync</c>.</summary>
    [Alias("ReplaceDatacenter")]
    Task<OperatorReply> ReplaceDatacenterAsync(DatacenterId datacenter, DatacenterId successor, SiloCredential credential);

    /// <summary>Adds a datacenter, see <c>DatacenterOrders.AddAsync</c>.</summary>
    [Alias("AddDatacenter")]
    Task<OperatorReply> AddDatacenterAsync(RingDatacenter datacenter, SiloCredential credential);

    /// <summary>Removes a datacenter, see <c>DatacenterOrders.RemoveAsync</c>.</summary>
    [Alias("RemoveDatacenter")]
    Task<OperatorReply> RemoveDatacenterAsync(DatacenterId datacenter, SiloCredential credential);

    /// <summary>Drops a keyspace, so that it can be restored, see <see cref="IOperatorGrain.DropKeyspaceAsync"/>.</summary>
    [Alias("DropKeyspace")]
    Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation, SiloCredential credential);

    /// <summary>Brings a dropped keyspace back, see <see cref="IOperatorGrain.RestoreKeyspaceAsync"/>.</summary>
    [Alias("RestoreKeyspace")]
    Task<OperatorReply> RestoreKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential);

    /// <summary>Permanently erases a dropped keyspace, see <see cref="IOperatorGrain.EraseKeyspaceAsync"/>.</summary>
    [Alias("EraseKeyspace")]
    Task<OperatorReply> EraseKeyspaceAsync(string keyspace, ulong? drop, SiloCredential credential);

    /// <summary>
    /// Proves that this datacenter has the silos' key, see <see cref="SiloAuthenticator.Prove"/>. Anybody may ask, because the caller shows
    /// its credential only afterwards.
    /// </summary>
    [Alias("Prove")]
    Task<ReadOnlyMemory<byte>> ProveAsync(Guid challenge);

    /// <summary>
    /// The newest ring that this datacenter has seen, see <c>RingRecall</c>. Its version is zero if there is none.
    /// </summary>
    [Alias("RecallRing")]
    Task<RingSnapshot> RecallRingAsync(SiloCredential credential);

    /// <summary>Gives the datacenter a ring in which a keyspace is dropped, and ends the keyspace's replicas there.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="credential">The caller's credential.</param>
    /// <returns>
    /// The number of the shard for each replica that has ended. A shard with several such replicas is listed several times.
    /// </returns>
    [Alias("EndReplicas")]
    Task<int[]> EndReplicasAsync(RingSnapshot ring, KeyspaceDescriptor keyspace, SiloCredential credential);

    /// <summary>Gives the datacenter a ring that its clients need at once.</summary>
    [Alias("LearnRing")]
    Task<bool> LearnRingAsync(RingSnapshot ring, SiloCredential credential);
}
