using MultiDc.Client.Snapshots;
using MultiDc.Client.Watching;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Snapshots of a prefix.</summary>
internal sealed partial class MultiDcClient
{
    public Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var patience = WaitTime.Finite(WaitTime.Require(timeout ?? DefaultTimeout, nameof(timeout)));
        var source = new SnapshotSource(this, ring, keyspace, patience);
        var call = new SnapshotCall(prefix, options ?? new(), patience, time, jitter);
        return Disposal.OrEndedAsync(stop => SnapshotReader.ReadAsync(source, call, stop), router.Ended, cancellationToken);
    }

    private sealed class SnapshotSource(MultiDcClient client, RingCache ring, string name, TimeSpan patience) : ISnapshotSource
    {
        public async Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken)
        {
            if (gone is not null && await ring.FindSuccessorAsync(gone, cancellationToken).ConfigureAwait(false) is { } successor)
            {
                return successor;
            }

            return await client.FindForScanAsync(name, patience, cancellationToken).ConfigureAwait(false);
        }

        public PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter) => new ShardWatch(
            keyspace.ShardAt(number), keyspace.FullPlaces, filter, null, WatchPageBytesOf(keyspace.ShardCount),
            client.NewWatchContext(patience)).PollAsync;

        public ShardScan Scan(
            KeyspaceDescriptor keyspace, int number, ReadOnlyMemory<byte> prefix, Revision atLeast, CancellationToken cancellationToken)
        {
            // A session would take the revision of a page for a linearizable one.
            var request = new ScanRequest(prefix, null, KeyPageEntries, default) { MayBeStale = client.session is null };
            var minimum = WatchToken.OfShard(keyspace.Group, keyspace.ShardCount, number, atLeast);
            var scan = client.ScanOf(keyspace, number, request, () => patience, cancellationToken, minimum);
            if (!IsOfOneShard(keyspace, WatchFilter.Prefix(prefix)))
            {
                scan.PageBytes = ReadAheadBytes / 2 / keyspace.ShardCount;
            }

            return scan;
        }

        public async Task<ScanReply> LookAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken)
        {
            // The session's later reads must not be older than the snapshot.
            var read = client.session?.Begin(keyspace.ShardAt(number));
            var look = await client.LookAsync(keyspace, number, step, timeout, cancellationToken).ConfigureAwait(false);
            if (look.Rejection is null)
            {
                read?.Note(look.Revision);
            }

            return look;
        }
    }
}
