using MultiDc.Client.Snapshots;
using MultiDc.Client.Watching;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Scans, counts and snapshots, which show whole transactions.</summary>
internal sealed partial class MultiDcClient
{
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanAllAsync(keyspace, new(prefix, null, KeyPageEntries, default), timeout, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanAllAsync(keyspace, RequestFor(keys) with { MaxEntries = KeyPageEntries, Backwards = backwards }, timeout, cancellationToken);

    public async Task<long> CountAsync(string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var call = CallOf(RequestForKeys(keys) with { CountsOnly = true }, timeout);
        return await Disposal
            .OrEndedAsync(stop => SnapshotReader.CountAsync(SourceOf(keyspace, call), call, stop), router.Ended, cancellationToken)
            .ConfigureAwait(false);
    }

    public Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var call = CallOf(new(prefix, null, KeyPageEntries, default), timeout);
        return Disposal.OrEndedAsync(
            stop => SnapshotReader.ReadAsync(SourceOf(keyspace, call), call, options ?? new(), stop), router.Ended, cancellationToken);
    }

    /// <summary>Like <see cref="ScanRangeAsync"/>, with only some values or none. See <see cref="ScanRequest.ValuesOnlyOf"/>.</summary>
    internal IAsyncEnumerable<KeyValueEntry> ScanSparselyAsync(
        string keyspace, KeyInterval keys, byte[]? valuesOnlyOf, CancellationToken cancellationToken) => ScanAllAsync(
        keyspace, RequestForKeys(keys) with { KeysOnly = valuesOnlyOf is null, ValuesOnlyOf = valuesOnlyOf }, null, cancellationToken);

    private IAsyncEnumerable<KeyValueEntry> ScanAllAsync(
        string keyspace, ScanRequest keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var call = CallOf(keys, timeout);
        return Disposal.OrEnded(stop => SnapshotReader.ScanAsync(SourceOf(keyspace, call), call, stop), router.Ended, cancellationToken);
    }

    private SnapshotCall CallOf(ScanRequest keys, TimeSpan? timeout) =>
        new(keys, WaitTime.Finite(WaitTime.Require(timeout ?? DefaultTimeout, nameof(timeout))), time, jitter);

    private SnapshotSource SourceOf(string keyspace, SnapshotCall call) => new(this, ring, keyspace, call.Timeout);

    private sealed class SnapshotSource(MultiDcClient client, RingCache ring, string name, TimeSpan patience) : ISnapshotSource
    {
        public async Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken)
        {
            if (gone is not null && await ring.FindSuccessorAsync(gone, cancellationToken).ConfigureAwait(false) is { } successor)
            {
                return successor;
            }

            // During a split, the ring may name the new shards in a moment.
            var found = await client.FindForScanAsync(name, patience, cancellationToken).ConfigureAwait(false);
            return found.Group == gone?.Group && found.Split is null
                ? throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, $"keyspace '{name}' was dropped")
                : found;
        }

        // Its pages are larger than a watch's, because the scan fails if it falls behind large writes.
        public PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter) => new ShardWatch(
            keyspace.ShardAt(number), keyspace.FullPlaces, filter, null, 8 * WatchPageBytesOf(keyspace.ShardCount),
            client.NewWatchContext(patience)).PollAsync;

        public Task<ScanReply> ReadPageAsync(
            KeyspaceDescriptor keyspace, int number, ScanRequest page, Revision? atLeast, CancellationToken cancellationToken)
        {
            // A session would take the revision of a page for a linearizable one. Only a leader counts.
            var mayBeStale = atLeast is not null && client.session is null && !page.CountsOnly;
            return client.ReadShardAsync(
                keyspace, number, page with { MayBeStale = mayBeStale }, mayBeStale ? atLeast : null, patience, cancellationToken);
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
