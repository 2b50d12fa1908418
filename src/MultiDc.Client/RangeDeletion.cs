using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Deletes keys page by page, because not all of them may fit into memory.</summary>
internal static class RangeDeletion
{
    private const int PageKeys = 1000;
    private const int UnderWay = 32;

    // A deletion that has come this far goes on in batches.
    private const int KeysUntilLong = 3 * PageKeys;
    private const int LongPageKeys = UnderWay * BatchOperation.MaxOperations;

    /// <summary>As <see cref="IMultiDcClient.DeleteRangeAsync"/>. After each key it tells, on any thread, how many are deleted.</summary>
    public static Task<DeletedKeys> DeleteAsync(
        IMultiDcClient client, string keyspace, KeyInterval keys, TimeSpan? timeout, Action<long> progress,
        CancellationToken cancellationToken)
    {
        var entries = client is MultiDcClient own
            ? own.ScanKeysAsync(keyspace, keys, timeout, cancellationToken)
            : client.ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken);
        return DeleteAsync(client, keyspace, entries, timeout, cancellationToken, progress);
    }

    /// <summary>
    /// Deletes the keys of these entries. If a key cannot be deleted, no further page is started.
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
            var batching = deleted >= KeysUntilLong ? client as MultiDcClient : null;
            try
            {
                while (page.Count < (batching is null ? PageKeys : LongPageKeys) && await listed.MoveNextAsync().ConfigureAwait(false))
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

            var batches = batching is null ? page.Chunk(1)
                : (await batching.GroupByShardAsync(keyspace, page, timeout, cancellationToken).ConfigureAwait(false))
                    .SelectMany(static ofShard => ofShard.Chunk(BatchOperation.MaxOperations));
            await Parallel.ForEachAsync(batches, options, DeleteSomeAsync).ConfigureAwait(false);
        }

        return new(deleted, failure, refusal);

        async ValueTask DeleteSomeAsync(ReadOnlyMemory<byte>[] keys, CancellationToken stop)
        {
            if (keys.Length > 1 && Volatile.Read(ref failure) is null)
            {
                var batch = BatchOperation.Of(null, keys.Select(static key => new DeleteOperation(key)));
                switch (await client.WriteAsync(keyspace, batch, timeout, stop).ConfigureAwait(false))
                {
                    case Applied:
                        Array.ForEach(keys, _ => CountOne());
                        return;

                    // The batch may still happen, so the caller must learn of it.
                    case Unknown unknown:
                        Interlocked.CompareExchange(ref failure, new(keys[0], unknown), null);
                        return;
                }
            }

            // After a rejected batch, this finds the key that cannot be deleted.
            foreach (var key in keys)
            {
                await DeleteOneAsync(key, stop).ConfigureAwait(false);
            }
        }

        void CountOne()
        {
            var count = Interlocked.Increment(ref deleted);
            progress?.Invoke(count);
        }

        async ValueTask DeleteOneAsync(ReadOnlyMemory<byte> key, CancellationToken stop)
        {
            if (Volatile.Read(ref failure) is not null)
            {
                return;
            }

            var result = await client.DeleteAsync(keyspace, key, timeout, stop).ConfigureAwait(false);
            if (result is Applied)
            {
                CountOne();
            }
            else
            {
                Interlocked.CompareExchange(ref failure, new(key, result), null);
            }
        }
    }
}
