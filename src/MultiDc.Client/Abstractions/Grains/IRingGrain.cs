using MultiDc.Ring;
using Orleans.Concurrency;

namespace MultiDc.Grains;

/// <summary>
/// The ring as one datacenter sees it. The grain's key is the datacenter. The ring itself is stored in a replicated shard, so it survives
/// the loss of any datacenter. Changes return the same results as writes. If one is <see cref="Unknown"/>, it is safe to repeat it.
/// </summary>
[Alias("MultiDc.IRingGrain")]
internal interface IRingGrain : IGrainWithStringKey
{
    /// <summary>
    /// Returns the newest snapshot that this datacenter knows. It may lag, which is harmless: a replica rejects keys that do not belong to
    /// it.
    /// </summary>
    /// <param name="newerThan">The version that the caller has. The result is null if there is no newer one.</param>
    [AlwaysInterleave, Alias("GetSnapshot")]
    Task<RingSnapshot?> GetSnapshotAsync(RingVersion newerThan);

    /// <summary>Creates a keyspace. Applied also if the same keyspace exists; rejected if another keyspace has its name.</summary>
    [AlwaysInterleave, Alias("CreateKeyspace")]
    Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace);

    /// <summary>Does what <see cref="CreateKeyspaceAsync"/> does. Clients use it for keyspaces with options.</summary>
    [AlwaysInterleave, Alias("DefineKeyspace")]
    Task<WriteResult> DefineKeyspaceAsync(KeyspaceDescriptor keyspace);

    /// <summary>
    /// Changes the options of a keyspace that can be changed. Applied also if they already have these values; rejected if the result would
    /// not be valid.
    /// </summary>
    [AlwaysInterleave, Alias("AlterKeyspace")]
    Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change);

    /// <summary>Permanently deletes a keyspace with all its keys.</summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="incarnation">The incarnation of the keyspace. Null: the one that exists.</param>
    /// <returns>
    /// Applied if the keyspace is dropped, and a majority of each shard's replicas has stopped permanently. Unknown also if it is dropped,
    /// but not all shards have confirmed that. Rejected as unknown keyspace if it does not exist.
    /// </returns>
    [AlwaysInterleave, Alias("DropKeyspace")]
    Task<WriteResult> DropKeyspaceAsync(string keyspace, ulong? incarnation);
}
