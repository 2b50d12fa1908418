using MultiDc.Client.Transactions;

namespace MultiDc.Client;

/// <summary>Transactions, and reads of several keys at one moment. Both are strictly serializable.</summary>
public static class MultiDcClientTransactionExtensions
{
    /// <summary>
    /// Runs a function that reads and writes keys, as if nothing else ran meanwhile. If others change what it has read, it runs again after
    /// a random pause. It never runs again after <see cref="Unknown"/>. A transaction that writes may use several shards only in a
    /// keyspace with <see cref="Ring.KeyspaceDescriptor.HasTransactions"/>. Elsewhere give its keys a common <c>{tag}</c>. One that only
    /// reads may use any shards.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace. It must have Raft shards.</param>
    /// <param name="function">
    /// It may run several times and see keys of different moments, so it should have no other effects. Its result or its exception reaches
    /// the caller only if its reads held at one moment. If it throws, nothing is written.
    /// </param>
    /// <param name="timeout">The time limit for all attempts. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the transaction is unknown.
    /// </param>
    /// <returns>
    /// The outcome, and the function's result. <see cref="RejectionReason.Overloaded"/> if conflicts used up the time limit.
    /// </returns>
    public static Task<TransactionResult<T>> TransactAsync<T>(
        this IMultiDcClient client, string keyspace, Func<MultiDcTransaction, Task<T>> function, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(function);
        return TransactionLoop.RunAsync(client, keyspace, function, timeout, guard: null, cancellationToken);
    }

    /// <summary>Like <see cref="TransactAsync{T}"/>, for a function without a result.</summary>
    /// <returns><see cref="Applied"/>, <see cref="Rejected"/> or <see cref="Unknown"/>.</returns>
    public static async Task<WriteResult> TransactAsync(
        this IMultiDcClient client, string keyspace, Func<MultiDcTransaction, Task> function, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(function);
        return (await client.TransactAsync<bool>(keyspace, RunAsync, timeout, cancellationToken).ConfigureAwait(false)).Outcome;

        async Task<bool> RunAsync(MultiDcTransaction transaction)
        {
            await function(transaction).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>
    /// Reads keys of any shards as they were at one moment between the call and its result, whatever the keyspace's default level is. Keys
    /// of one shard cost one request. Keys of several shards are read twice, and again if one of them has changed in between. In a
    /// keyspace with transactions, a caller who may write them then reads them with a batch of gets, which no change can spoil.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace. It must have Raft shards.</param>
    /// <param name="keys">At most <see cref="MultiDcTransaction.MaxKeys"/> different keys.</param>
    /// <param name="timeout">The time limit for all attempts. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The entries, or why there are none. <see cref="RejectionReason.Overloaded"/> if changes used up the time limit.</returns>
    public static async Task<ManyRead> GetManyAsync(
        this IMultiDcClient client, string keyspace, IEnumerable<ReadOnlyMemory<byte>> keys, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(keyspace);
        ReadOnlyMemory<byte>[] all = [.. keys];
        var result = await TransactionLoop.RunAsync(
            client, keyspace, tx => tx.ReadAsync(all), timeout, guard: null, cancellationToken, mayWrite: false).ConfigureAwait(false);
        return result.Outcome is Rejected rejected
            ? new([], new(rejected.Reason, rejected.Detail) { RetryAfter = rejected.RetryAfter })
            : new(result.EnsureApplied());
    }

    /// <summary>
    /// Like <see cref="GetManyAsync(IMultiDcClient, string, IEnumerable{ReadOnlyMemory{byte}}, TimeSpan?, CancellationToken)"/>, with keys
    /// as text.
    /// </summary>
    public static Task<ManyRead> GetManyAsync(
        this IMultiDcClient client, string keyspace, IEnumerable<string> keys, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var bytes = keys.Select(static key => new ReadOnlyMemory<byte>(UnicodeText.ToBytes(key)));
        return client.GetManyAsync(keyspace, bytes, timeout, cancellationToken);
    }
}
