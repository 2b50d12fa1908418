using MultiDc.Client.Transactions;

namespace MultiDc.Client;

/// <summary>Transactions, and reads of several keys at one moment.</summary>
public sealed partial class MultiDcKeyspace
{
    /// <summary>
    /// Runs a function that reads and writes keys as if nothing else ran meanwhile, and returns its result. The function may run several
    /// times, see <see cref="MultiDcClientTransactionExtensions.TransactAsync{T}"/>. The handle's time limit is for all runs together. If
    /// the function writes, the handle's guard is checked together with the commit.
    /// </summary>
    /// <exception cref="MultiDcRejectedException">Nothing has changed.</exception>
    /// <exception cref="MultiDcOutcomeUnknownException">All writes may have happened, or none. So it is not tried again.</exception>
    public async Task<T> TransactAsync<T>(Func<MultiDcTransaction, Task<T>> function, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(function);
        var running = TransactionLoop.RunAsync(Client, Name, function, settings.Timeout, settings.Guard, cancellationToken);
        return (await running.ConfigureAwait(false)).EnsureApplied();
    }

    /// <summary>Like <see cref="TransactAsync{T}"/>, for a function without a result.</summary>
    public Task TransactAsync(Func<MultiDcTransaction, Task> function, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(function);
        return TransactAsync<bool>(RunAsync, cancellationToken);

        async Task<bool> RunAsync(MultiDcTransaction transaction)
        {
            await function(transaction).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>
    /// Reads keys of any shards as they were at one moment of the call, whatever the handle's level is. The entries are in the order of the
    /// keys, with null for an absent key.
    /// </summary>
    public async Task<IReadOnlyList<KeyValueEntry?>> GetManyAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default)
    {
        var read = await Client.GetManyAsync(Name, keys, settings.Timeout, cancellationToken).ConfigureAwait(false);
        return read.Rejection is { } rejection ? throw rejection.ToException(Name) : read.Entries;
    }
}
