using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Transactions;

/// <summary>Runs transactions through the public methods of an application's own client, so that it sees every call.</summary>
internal sealed class WrapperAccess(IMultiDcClient client) : IShardAccess
{
    private static readonly TimeSpan UsualTimeout = new MultiDcClientOptions().DefaultTimeout;

    public TimeSpan DefaultTimeout => UsualTimeout;

    public TimeProvider Time => TimeProvider.System;

    public async ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(
        string keyspace, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var asking = client.GetRingAsync(cancellationToken);
        await ((Task)asking).WaitAsync(timeout, Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        if (!asking.IsCompleted || await asking.ConfigureAwait(false) is not { } ring)
        {
            return (null, new(RejectionReason.Unavailable, "no datacenter has returned the keyspaces"));
        }

        return ring.TryGetKeyspace(keyspace, out var found)
            ? (found, null)
            : (null, new(RejectionReason.UnknownKeyspace, $"there is no keyspace '{keyspace}'"));
    }

    public async Task<KeyspaceDescriptor?> FindSuccessorAsync(
        KeyspaceDescriptor gone, TimeSpan timeout, CancellationToken cancellationToken) =>
        (await FindAsync(gone.Name, timeout, cancellationToken).ConfigureAwait(false)).Keyspace is { } found && found.Group != gone.Group
            ? found
            : null;

    // The public methods follow to a successor without saying so. But the client's ring has it from then on.
    public async Task<Rejected?> ConfirmAsync(KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (found, problem) = await FindAsync(keyspace.Name, timeout, cancellationToken).ConfigureAwait(false);
        return found is null || found.Group == keyspace.Group
            ? problem
            : new(RejectionReason.UnknownKeyspace,
                $"keyspace '{keyspace.Name}' was dropped; the current keyspace with that name is a different one");
    }

    public Task<ReadResult[]> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken) =>
        Task.WhenAll(keys.Select(key => client.GetAsync(keyspace.Name, key, ReadLevel.Linearizable, timeout, cancellationToken)));

    // A watch tells that nothing has changed only by a mark of progress, which comes after its poll time.
    public async Task<bool> ProveUnwrittenAsync(
        KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            var batches = client.WatchAsync(keyspace.Name, WatchFilter.Key(read.Key), WatchStart.After(read.Revision), null, limit.Token);
            var first = await batches.FirstOrDefaultAsync(batch => !batch.IsProgress || batch.Revision.Value >= upTo.Value, limit.Token)
                .ConfigureAwait(false);
            return first is not null && (first.IsProgress || first.Revision.Value > upTo.Value);
        }
        catch (Exception exception) when (exception is WatchCompactedException or MultiDcUnavailableException
            || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // Without a proof the transaction runs again. If the cause lasts, its reads report it.
            return false;
        }
    }

    public Task<WriteResult> WriteAsync(
        KeyspaceDescriptor keyspace, BatchOperation batch, TimeSpan timeout, CancellationToken cancellationToken) =>
        client.WriteAsync(keyspace.Name, batch, timeout, cancellationToken);
}
