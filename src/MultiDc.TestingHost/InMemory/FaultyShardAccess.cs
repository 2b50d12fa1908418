using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.TestingHost.InMemory;

/// <summary>Gives the reads and the batch of a transaction the faults that a test has asked for.</summary>
internal sealed class FaultyShardAccess(IShardAccess real, ClientFaults faults) : IShardAccess
{
    public TimeSpan DefaultTimeout => real.DefaultTimeout;

    public TimeProvider Time => real.Time;

    public ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(
        string keyspace, TimeSpan timeout, CancellationToken cancellationToken) => real.FindAsync(keyspace, timeout, cancellationToken);

    public Task<KeyspaceDescriptor?> FindSuccessorAsync(KeyspaceDescriptor gone, TimeSpan timeout, CancellationToken cancellationToken) =>
        real.FindSuccessorAsync(gone, timeout, cancellationToken);

    public Task<Rejected?> ConfirmAsync(KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken) =>
        real.ConfirmAsync(keyspace, timeout, cancellationToken);

    public Task<ReadResult[]> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken) =>
        keys.Select(key => faults.RejectRead(keyspace.Name, key)).FirstOrDefault(static found => found is not null) is { } rejected
            ? Task.FromResult<ReadResult[]>([rejected])
            : real.ReadAsync(keyspace, keys, mayBeStale, timeout, cancellationToken);

    public Task<bool> ProveUnwrittenAsync(
        KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken) =>
        real.ProveUnwrittenAsync(keyspace, read, upTo, timeout, cancellationToken);

    public Task<WriteResult> WriteAsync(
        KeyspaceDescriptor keyspace, BatchOperation batch, TimeSpan timeout, CancellationToken cancellationToken) =>
        faults.WriteAsync(keyspace.Name, batch, stop => real.WriteAsync(keyspace, batch, timeout, stop), cancellationToken);
}
