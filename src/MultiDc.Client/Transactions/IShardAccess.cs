using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Transactions;

/// <summary>A client that gives transactions a shorter way than its public methods.</summary>
internal interface IHasShardAccess
{
    IShardAccess Shards { get; }
}

/// <summary>
/// The calls of a transaction. They name a keyspace by its descriptor, because revisions mean nothing in a later keyspace of that name.
/// </summary>
internal interface IShardAccess
{
    TimeSpan DefaultTimeout { get; }

    TimeProvider Time { get; }

    ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(
        string keyspace, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>The keyspace that has the name of a dropped one now. Null if there is none.</summary>
    Task<KeyspaceDescriptor?> FindSuccessorAsync(KeyspaceDescriptor gone, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Null if all reads so far were served by this keyspace, and none by a successor.</summary>
    Task<Rejected?> ConfirmAsync(KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Reads keys of one shard, each linearizably unless <see cref="ReadRequest.MayBeStale"/>. Returns the results of the first keys, and
    /// at least one.
    /// </summary>
    Task<ReadResult[]> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken);

    /// <summary>True if the shard's history shows no change of the key from the read up to a revision. False also without proof.</summary>
    Task<bool> ProveUnwrittenAsync(
        KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken);

    Task<WriteResult> WriteAsync(KeyspaceDescriptor keyspace, BatchOperation batch, TimeSpan timeout, CancellationToken cancellationToken);
}
