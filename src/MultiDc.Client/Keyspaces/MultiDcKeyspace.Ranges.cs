using System.Runtime.CompilerServices;

namespace MultiDc.Client;

/// <summary>Scans and watches.</summary>
public sealed partial class MultiDcKeyspace
{
    /// <summary>
    /// Returns all entries with a prefix, in key order. They contain every write that was acknowledged before the scan, and each batch
    /// and transaction completely or not at all. A prefix with a whole <c>{tag}</c> asks only one shard.
    /// </summary>
    /// <remarks>
    /// The scan reads all entries before it returns the first, and keeps them in a temporary file if they exceed 16 MiB. If you need only
    /// the first entries, use <see cref="ScanPagedAsync(string, CancellationToken)"/>.
    /// </remarks>
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(string prefix, CancellationToken cancellationToken = default) =>
        ScanAsync(KeyInterval.OfPrefix(prefix), cancellationToken);

    /// <summary>Returns all entries of an interval, in key order.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(KeyInterval keys, CancellationToken cancellationToken = default) =>
        ScanAsync(keys, false, cancellationToken);

    /// <summary>Returns all entries of an interval, in key order or backwards.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(KeyInterval keys, bool backwards, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return ExplainedAsync(
            stop => Client.ScanRangeAsync(Name, keys, backwards, settings.Timeout, stop), TextOf(keys.Prefix), cancellationToken);
    }

    /// <summary>
    /// Returns the entries with a prefix as their pages arrive, so that taking only the first ones is cheap. They can contain a part of a
    /// batch or transaction.
    /// </summary>
    public IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(string prefix, CancellationToken cancellationToken = default) =>
        ScanPagedAsync(KeyInterval.OfPrefix(prefix), cancellationToken);

    /// <summary>Returns the entries of an interval as their pages arrive, in key order.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(KeyInterval keys, CancellationToken cancellationToken = default) =>
        ScanPagedAsync(keys, false, cancellationToken);

    /// <summary>Returns the entries of an interval as their pages arrive, in key order or backwards.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(KeyInterval keys, bool backwards, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return ExplainedAsync(
            stop => Client.ScanPagedAsync(Name, keys, backwards, settings.Timeout, stop), TextOf(keys.Prefix), cancellationToken);
    }

    /// <summary>Returns all values with a prefix as a .NET type, in key order.</summary>
    /// <exception cref="ValueFormatException">A value cannot be converted to this type.</exception>
    public IAsyncEnumerable<ValueEntry<T>> ScanValuesAsync<T>(string prefix, CancellationToken cancellationToken = default) =>
        ScanAsync(prefix, cancellationToken).Select(entry => new ValueEntry<T>(ValueOf<T>(entry)!, entry));

    /// <summary>
    /// Reads all entries with a prefix as they were at one instant during the call. A watch of the prefix that starts after
    /// <see cref="KeyspaceSnapshot.Token"/> reports exactly the later changes.
    /// </summary>
    /// <remarks>
    /// The call requires the <c>read</c> permission on the prefix, and holds all entries in memory. It starts over if the keyspace is split
    /// or the replicas lose their recent changes. To load keys that keep changing, set <see cref="SnapshotOptions.RequireOneInstant"/> to
    /// false.
    /// </remarks>
    /// <param name="prefix">The prefix. Empty: all keys.</param>
    /// <param name="options">The memory limit, and what to do if the keys keep changing. Null: the defaults.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcRejectedException">
    /// With <see cref="RejectionReason.Overloaded"/> if the keys keep changing and <see cref="SnapshotOptions.MayPauseWrites"/> is not set,
    /// with <see cref="RejectionReason.LimitReached"/> if <see cref="SnapshotOptions.MaxBytes"/> is exceeded, and with
    /// <see cref="RejectionReason.InvalidArgument"/> for a keyspace of registers.
    /// </exception>
    public async Task<KeyspaceSnapshot> ReadSnapshotAsync(
        string prefix, SnapshotOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        try
        {
            return await Client.ReadSnapshotAsync(Name, UnicodeText.ToBytes(prefix), options, settings.Timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception)
        {
            throw exception.ToException(Name, prefix);
        }
    }

    /// <summary>Counts the keys with a prefix. The count includes each batch and transaction completely or not at all.</summary>
    public Task<long> CountAsync(string prefix, CancellationToken cancellationToken = default) =>
        CountAsync(KeyInterval.OfPrefix(prefix), cancellationToken);

    /// <summary>Counts the keys of an interval.</summary>
    public async Task<long> CountAsync(KeyInterval keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        try
        {
            return await Client.CountAsync(Name, keys, settings.Timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception)
        {
            throw exception.ToException(Name, TextOf(keys.Prefix));
        }
    }

    /// <summary>
    /// Deletes the keys of an interval one by one, and returns their number. This is not atomic: after any exception some keys may be
    /// deleted. It is safe to repeat the call.
    /// </summary>
    /// <exception cref="InvalidOperationException">The handle has a guard, which these deletions cannot carry.</exception>
    public async Task<long> DeleteRangeAsync(KeyInterval keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (settings.Guard is not null)
        {
            throw new InvalidOperationException("a guard cannot protect the deletion of a range: scan the keys, and delete each");
        }

        var deleted = await Client.DeleteRangeAsync(Name, keys, settings.Timeout, cancellationToken).ConfigureAwait(false);
        deleted.Failure?.Result.EnsureApplied(Name, TextOf(deleted.Failure.Key));
        return deleted.Refusal is { } refusal ? throw refusal.ToException(Name, TextOf(keys.Prefix)) : deleted.Count;
    }

    /// <summary>
    /// Watches one key from now on. Some batches have no events, such as the first. See <see cref="IMultiDcClient.WatchAsync"/>.
    /// </summary>
    public IAsyncEnumerable<WatchBatch> WatchKeyAsync(string key, CancellationToken cancellationToken = default) =>
        WatchKeyAsync(key, WatchStart.Now, cancellationToken);

    /// <summary>Watches one key. See <see cref="IMultiDcClient.WatchAsync"/>.</summary>
    /// <exception cref="WatchCompactedException">The next changes are no longer available.</exception>
    public IAsyncEnumerable<WatchBatch> WatchKeyAsync(string key, WatchStart start, CancellationToken cancellationToken = default) =>
        WatchAsync(WatchFilter.Key(UnicodeText.ToBytes(key)), start, cancellationToken);

    /// <summary>
    /// Watches all keys with a prefix from now on. Some batches have no events, such as the first. See
    /// <see cref="IMultiDcClient.WatchAsync"/>.
    /// </summary>
    public IAsyncEnumerable<WatchBatch> WatchPrefixAsync(string prefix, CancellationToken cancellationToken = default) =>
        WatchPrefixAsync(prefix, WatchStart.Now, cancellationToken);

    /// <summary>Watches all keys with a prefix. See <see cref="IMultiDcClient.WatchAsync"/>.</summary>
    /// <exception cref="WatchCompactedException">The next changes are no longer available.</exception>
    public IAsyncEnumerable<WatchBatch> WatchPrefixAsync(string prefix, WatchStart start, CancellationToken cancellationToken = default) =>
        WatchAsync(WatchFilter.Prefix(UnicodeText.ToBytes(prefix)), start, cancellationToken);

    private IAsyncEnumerable<WatchBatch> WatchAsync(WatchFilter filter, WatchStart start, CancellationToken cancellationToken) =>
        ExplainedAsync(stop => Client.WatchAsync(Name, filter, start, settings.Timeout, stop), TextOf(filter.Bytes), cancellationToken);

    private async IAsyncEnumerable<T> ExplainedAsync<T>(
        Func<CancellationToken, IAsyncEnumerable<T>> begin, string key, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var items = begin(cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using var disposal = items.ConfigureAwait(false);
        while (true)
        {
            try
            {
                if (!await items.MoveNextAsync().ConfigureAwait(false))
                {
                    yield break;
                }
            }
            catch (MultiDcUnavailableException exception)
            {
                throw exception.ToException(Name, key);
            }

            yield return items.Current;
        }
    }
}
