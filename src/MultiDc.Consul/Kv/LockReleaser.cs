using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Kv;

/// <summary>
/// Releases or deletes the keys of a session that has ended, and begins their lock delay. Until then nobody else can lock them. Every
/// gateway does this, so none must be elected: the first one wins.
/// </summary>
internal sealed class LockReleaser(Store store, TimeProvider time)
{
    private const int KeysAtOnce = 64;

    public Task ReleaseAsync(IEnumerable<string> keys, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        keys, new ParallelOptions { MaxDegreeOfParallelism = KeysAtOnce, CancellationToken = cancellationToken }, ReleaseAsync);

    private async ValueTask ReleaseAsync(string key, CancellationToken cancellationToken)
    {
        var (storedKey, lockKey) = (StoredKeys.Kv + key, StoredKeys.Lock + key);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var (marker, stored) = (await ReadAsync(lockKey), await ReadAsync(storedKey));

            // Without the key, a restore may still be under way.
            if (marker is null || stored is null || StoredJson.Read<Hold>(marker.Value) is not { } hold
                || await ReadAsync(StoredKeys.OfSession(hold.Session)) is not null)
            {
                return;
            }

            // No time to live is that short. So the key stays held for the delay instead.
            if (hold.LockDelay > TimeSpan.FromMilliseconds(1) && hold.LockDelay < TimeToLive.MinLength)
            {
                await Task.Delay(hold.LockDelay, time, cancellationToken);
            }

            var value = KvValue.Decode(stored.Value);
            if ((await store.CommitAsync(
                [Store.Unchanged(lockKey, marker), Store.Unchanged(storedKey, stored)], WritesOf(key, hold, value))).Succeeded)
            {
                return;
            }
        }
    }

    private static IEnumerable<WriteOperation> WritesOf(string key, Hold hold, KvValue value)
    {
        var (storedKey, lockKey) = (StoredKeys.Bytes(StoredKeys.Kv + key), StoredKeys.Bytes(StoredKeys.Lock + key));

        // A native client may have written over the lock.
        WriteOperation[] release = value.Session != hold.Session ? [new DeleteOperation(lockKey)]
            : hold.DeletesKey ? [new DeleteOperation(storedKey), new DeleteOperation(lockKey)]
            : [new PutOperation(storedKey, (value with { Session = null }).Encode()), new PutOperation(lockKey, default)];
        return hold.LockDelay < TimeToLive.MinLength ? release
            : release.Append(new ExpiringPutOperation(StoredKeys.Bytes(StoredKeys.Delay + key), default, new(hold.LockDelay)));
    }

    private async Task<KeyValueEntry?> ReadAsync(string key) => (await store.GetAsync(key, ReadLevel.Linearizable)).Entry;
}
