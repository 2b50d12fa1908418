using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.TestingHost.InMemory;

/// <summary>
/// Passes calls on to the real client, unless a fault decides otherwise. Faults are above that client, because it would retry until its
/// time limit. A range is deleted key by key, so each of its writes can have a fault.
/// </summary>
internal class FaultyClient(MultiDcClient real, ClientFaults faults) : DelegatingMultiDcClient(real), IHasShardAccess, IChangeSource
{
    /// <summary>For our own tests, which derive from this class to answer single calls in their own way.</summary>
    protected FaultyClient(InMemoryMultiDc multiDc, ClientFaults faults)
        : this(multiDc.RealClient, faults)
    {
    }

    // Not those of the real client: they have no grains for operators, and calls through them would pass the faults by.
    public override Routing.Links.IDatacenterLinks? Links => null;

    IShardAccess IHasShardAccess.Shards => new FaultyShardAccess(((MultiDcClient)Inner).Shards, faults);

    public override Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, key) is { } rejected
            ? Task.FromResult<ReadResult>(rejected)
            : Inner.GetAsync(keyspace, key, timeout, cancellationToken);

    public override Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, key) is { } rejected
            ? Task.FromResult<ReadResult>(rejected)
            : Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);

    public override Task<LeaseReply> GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout, CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, key) is { } rejected
            ? Task.FromResult(new LeaseReply(null, rejected))
            : Inner.GetLeaseAsync(keyspace, key, lease, timeout, cancellationToken);

    public override Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new PutOperation(key, value), timeout, cancellationToken);

    public override Task<WriteResult> DeleteAsync(
        string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new DeleteOperation(key), timeout, cancellationToken);

    public override Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout,
        CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new CompareAndSetOperation(key, expected, value), timeout, cancellationToken);

    public override Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
        faults.WriteAsync(keyspace, operation, stop => Inner.WriteAsync(keyspace, operation, timeout, stop), cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanAsync(keyspace, prefix, Inner.ScanAsync(keyspace, prefix, timeout, cancellationToken), cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = Inner.ScanRangeAsync(keyspace, keys, backwards, timeout, cancellationToken);
        return ScanAsync(keyspace, keys.Prefix, entries, cancellationToken);
    }

    public override IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = Inner.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken);
        return ScanAsync(keyspace, keys.Prefix, entries, cancellationToken);
    }

    public override IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = Inner.ScanAtLeastAsync(keyspace, keys, atLeast, timeout, cancellationToken);
        return ScanAsync(keyspace, keys.Prefix, entries, cancellationToken);
    }

    public override IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = Inner.ScanSinceAsync(keyspace, keys, written, revision, timeout, cancellationToken);
        return ScanAsync(keyspace, keys.Prefix, entries, cancellationToken);
    }

    public override Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken) =>
        faults.RejectRead(request.Keyspace.Name, request.Keys.Prefix) is { } rejected
            ? Task.FromResult(ShardPage.Of(rejected))
            : Inner.ScanShardAsync(request, timeout, cancellationToken);

    public override async Task<long> CountAsync(string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ThrowIfRejected(keyspace, keys.Prefix);
        return await Inner.CountAsync(keyspace, keys, timeout, cancellationToken).ConfigureAwait(false);
    }

    public override Task<DeletedKeys> DeleteRangeAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken) =>
        DeleteKeyByKeyAsync(keyspace, keys, timeout, cancellationToken);

    public override Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, TimeSpan? timeout,
        CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, prefix) is { } rejected
            ? Task.FromResult(new ScanPage([], null, rejected))
            : Inner.ScanPageAsync(keyspace, prefix, limit, token, timeout, cancellationToken);

    public override Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout,
        CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, prefix) is { } rejected
            ? Task.FromResult(new ScanPage([], null, rejected))
            : Inner.ScanPageAfterAsync(keyspace, prefix, limit, after, timeout, cancellationToken);

    public override IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken) => WatchAsync(
            keyspace, filter, Inner.WatchAsync(keyspace, filter, start, timeout, cancellationToken),
            isPatient: timeout is null || timeout == Timeout.InfiniteTimeSpan, cancellationToken);

    public Task<PrefixChanges> ReadChangesAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, WatchToken? after, int maxEvents, CancellationToken cancellationToken) =>
        faults.RejectRead(keyspace, prefix) is { } rejected
            ? Task.FromResult(PrefixChanges.OfGap(rejected.Detail))
            : ((MultiDcClient)Inner).ReadChangesAsync(keyspace, prefix, after, maxEvents, cancellationToken);

    public override Task<KeyspaceCut> FindCutAsync(IEnumerable<string> keyspaces, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        string[] names = [.. keyspaces];
        return names.Select(name => faults.RejectRead(name, default)).FirstOrDefault(static found => found is not null) is { } rejected
            ? Task.FromResult(new KeyspaceCut([], default, rejected))
            : Inner.FindCutAsync(names, timeout, cancellationToken);
    }

    public override async Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ThrowIfRejected(keyspace, prefix);
        return await Inner.ReadSnapshotAsync(keyspace, prefix, options, timeout, cancellationToken).ConfigureAwait(false);
    }

    public override Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.CreateKeyspaceAsync(keyspace, shardCount, cancellationToken));

    public override Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.CreateKeyspaceAsync(keyspace, cancellationToken));

    public override Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.AlterKeyspaceAsync(keyspace, change, cancellationToken));

    public override Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.DropKeyspaceAsync(keyspace, cancellationToken));

    public override Task<WriteResult> RestoreKeyspaceAsync(string keyspace, RingVersion? droppedIn, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.RestoreKeyspaceAsync(keyspace, droppedIn, cancellationToken));

    public override Task<WriteResult> EraseKeyspaceAsync(string keyspace, RingVersion? droppedIn, CancellationToken cancellationToken) =>
        ChangeRingAsync(() => Inner.EraseKeyspaceAsync(keyspace, droppedIn, cancellationToken));

    public override Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken) =>
        faults.IsUnavailable ? Task.FromResult<IReadOnlyList<KeyspaceDescriptor>?>(null) : Inner.ListKeyspacesAsync(cancellationToken);

    public override Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken) =>
        faults.IsUnavailable ? Task.FromResult<RingSnapshot?>(null) : Inner.GetRingAsync(cancellationToken);

    public override async Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken)
    {
        var replicas = await Inner.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        return faults.IsUnavailable
            ? [.. replicas.Select(
                static one => one with { State = "unreachable", Detail = ClientFaults.Detail, Role = "", Leader = null })]
            : replicas;
    }

    protected override IMultiDcClient Wrap(IMultiDcClient inner) => new FaultyClient((MultiDcClient)inner, faults);

    private Task<WriteResult> ChangeRingAsync(Func<Task<WriteResult>> change) =>
        faults.IsUnavailable ? Task.FromResult<WriteResult>(new Rejected(RejectionReason.Unavailable, ClientFaults.Detail)) : change();

    private void ThrowIfRejected(string keyspace, ReadOnlyMemory<byte> prefix)
    {
        if (faults.RejectRead(keyspace, prefix) is { } rejected)
        {
            throw new MultiDcUnavailableException(rejected.Reason, rejected.Detail);
        }
    }

    private async IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, IAsyncEnumerable<KeyValueEntry> entries,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ThrowIfRejected(keyspace, prefix);
        await foreach (var entry in entries.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            yield return entry;
        }
    }

    private async IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, IAsyncEnumerable<WatchBatch> batches, bool isPatient,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (faults.OnRead?.Invoke(keyspace, filter.Bytes) is { } reason)
        {
            throw new MultiDcUnavailableException(reason, ClientFaults.Detail);
        }

        await WaitUntilAvailableAsync().ConfigureAwait(false);
        await foreach (var batch in batches.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            await WaitUntilAvailableAsync().ConfigureAwait(false);
            yield return batch;
        }

        Task WaitUntilAvailableAsync() => !faults.IsUnavailable ? Task.CompletedTask
            : isPatient ? faults.Available.WaitAsync(cancellationToken)
            : throw new MultiDcUnavailableException(RejectionReason.Unavailable, ClientFaults.Detail);
    }
}
