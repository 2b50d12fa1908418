using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Tests;

/// <summary>A client that an application wraps around ours. It implements only the members that have no default.</summary>
internal sealed class MinimalClient(IMultiDcClient inner) : IMultiDcClient
{
    public Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        inner.GetAsync(keyspace, key, timeout, cancellationToken);

    public Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.GetAsync(keyspace, key, level, timeout, cancellationToken);

    public IMultiDcClient InSession(ReadSession session) => new MinimalClient(inner.InSession(session));

    public Task<WriteResult> PutAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.PutAsync(keyspace, key, value, timeout, cancellationToken);

    public Task<WriteResult> DeleteAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        inner.DeleteAsync(keyspace, key, timeout, cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        inner.CompareAndSetAsync(keyspace, key, expected, value, timeout, cancellationToken);

    public Task<WriteResult> WriteAsync(string keyspace, WriteOperation operation, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        inner.WriteAsync(keyspace, operation, timeout, cancellationToken);

    public Task<LeaseReply> GetLeaseAsync(
        string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.GetLeaseAsync(keyspace, key, lease, timeout, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        inner.ScanAsync(keyspace, prefix, timeout, cancellationToken);

    public Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token = null, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.ScanPageAsync(keyspace, prefix, limit, token, timeout, cancellationToken);

    public Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.ScanPageAfterAsync(keyspace, prefix, limit, after, timeout, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start = default, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
        inner.WatchAsync(keyspace, filter, start, timeout, cancellationToken);

    public Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken = default) =>
        inner.CreateKeyspaceAsync(keyspace, shardCount, cancellationToken);

    public Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken = default) =>
        inner.CreateKeyspaceAsync(keyspace, cancellationToken);

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken = default) =>
        inner.AlterKeyspaceAsync(keyspace, change, cancellationToken);

    public Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken = default) =>
        inner.DropKeyspaceAsync(keyspace, cancellationToken);

    public Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken = default) =>
        inner.ListKeyspacesAsync(cancellationToken);

    public Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default) => inner.GetRingAsync(cancellationToken);

    public Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken = default) =>
        inner.GetStatusAsync(cancellationToken);
}
