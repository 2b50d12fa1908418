using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Snapshots;

/// <summary>Returns the watched changes after a revision, without waiting for new ones. Null: only return the current revision.</summary>
/// <remarks>A replica that has not reached the revision catches up first.</remarks>
/// <exception cref="WatchCompactedException">No replica has these changes any more.</exception>
/// <exception cref="MultiDcUnavailableException">The shard did not answer in time, or refused.</exception>
internal delegate Task<WatchReply> PollChanges(Revision? after, CancellationToken cancellationToken);

/// <summary>The requests that a snapshot of one keyspace needs. The client sends them to silos, and the simulator to its shards.</summary>
internal interface ISnapshotSource
{
    /// <summary>Returns the keyspace. It asks for a newer ring if the shards of an earlier attempt are gone.</summary>
    /// <exception cref="MultiDcUnavailableException">There is no such keyspace, or no datacenter answers.</exception>
    Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken);

    /// <summary>Creates a watch of one shard.</summary>
    PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter);

    /// <summary>Reads a page that is not older than a revision. Without one, the page is linearizable.</summary>
    /// <exception cref="MultiDcUnavailableException">The shard did not answer in time, or refused.</exception>
    Task<ScanReply> ReadPageAsync(
        KeyspaceDescriptor keyspace, int number, ScanRequest page, Revision? atLeast, CancellationToken cancellationToken);

    /// <inheritdoc cref="CutSearch.Ask"/>
    Task<ScanReply> LookAsync(
        KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken);
}
