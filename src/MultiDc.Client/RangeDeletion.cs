namespace MultiDc.Client;

/// <summary>Deletes keys page by page, because not all of them may fit into memory.</summary>
internal static class RangeDeletion
{
    private const int PageKeys = 1000;
    private const int UnderWay = 32;

    /// <summary>As <see cref="IMultiDcClient.DeleteRangeAsync"/>. After each key it tells, on any thread, how many are deleted.</summary>
    public static Task<DeletedKeys> DeleteAsync(
        IMultiDcClient client, string keyspace, KeyInterval keys, TimeSpan? timeout, Action<long> progress,
        CancellationToken cancellationToken)
    {
        var entries = client is MultiDcClient own
            ? own.ScanKeysAsync(keyspace, keys, timeout, cancellationToken)
            : client.ScanRangeAsync(keyspace, keys, false, timeout, cancellationToken);
        return DeleteAsync(client, keyspace, entries, timeout, cancellationToken, progress);
    }

    /// <summary>
    /// Deletes the keys of these entries. Each deletion is a write of its own, but one call carries many. If a key cannot be deleted, no
    /// further page is started.
    /// </summary>
    public static async Task<DeletedKeys> DeleteAsync(
        IMultiDcClient client, string keyspace, IAsyncEnumerable<KeyValueEntry> entries, TimeSpan? timeout,
            CancellationToken cancellationToken, Action<long>? progress = null)
    {
        var deleted = 0L;
        FailedDeletion? failure = null;
        ReadRejected? refusal = null;
        var options = new ParallelOptions { MaxDegreeOfParallelism = UnderWay, CancellationToken = cancellationToken };
        await using var listed = entries.GetAsyncEnumerator(cancellationToken);
        for (var page = new List<ReadOnlyMemory<byte>>(); failure is null && refusal is null; page.Clear())
        {
            try
            {
                while (page.Count < PageKeys && await listed.MoveNextAsync().ConfigureAwait(false))
                {
                    page.Add(listed.Current.Key);
                }
            }
            catch (MultiDcUnavailableException exception)
            {
                refusal = new(exception.Reason, exception.Message);
            }

            if (page.Count == 0)
            {
                break;
            }

            await Parallel.ForEachAsync(page, options, DeleteOneAsync).ConfigureAwait(false);
        }

        return new(deleted, failure, refusal);

        async ValueTask DeleteOneAsync(ReadOnlyMemory<byte> key, CancellationToken stop)
        {
            if (Volatile.Read(ref failure) is not null)
            {
                return;
            }

            var result = await client.DeleteAsync(keyspace, key, timeout, stop).ConfigureAwait(false);
            if (result is Applied)
            {
                var count = Interlocked.Increment(ref deleted);
                progress?.Invoke(count);
            }
            else
            {
                Interlocked.CompareExchange(ref failure, new(key, result), null);
            }
        }
    }
}
