using System.Text.Json.Serialization.Metadata;
using MultiDc.Client.Values;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>Writes that happen only while the lock is held.</summary>
public sealed partial class DistributedLock
{
    /// <summary>Sets a key with the lock's <c>{tag}</c>, if this holder still has the lock.</summary>
    /// <param name="key">The key, in the lock's keyspace.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The outcome of the write is then unknown.</param>
    /// <returns>See <see cref="BatchAsync"/>.</returns>
    public Task<WriteResult> PutAsync(string key, string value, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        BatchAsync(null, [Do.Put(key, value)], timeout, cancellationToken);

    /// <summary>Sets a key with the lock's <c>{tag}</c> to a value of a .NET type, if this holder still has the lock.</summary>
    /// <param name="key">The key, in the lock's keyspace.</param>
    /// <param name="value">The new value, which the client's <see cref="IValueSerializer"/> converts.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The outcome of the write is then unknown.</param>
    /// <returns>See <see cref="BatchAsync"/>.</returns>
    public Task<WriteResult> PutValueAsync<T>(
        string key, T value, JsonTypeInfo<T>? json = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull
    {
        var bytes = UnicodeText.ToBytes(key);
        var put = new ValuePutOperation(
            bytes, serializer => new PutOperation(bytes, MultiDcClientValueExtensions.Write(value, serializer, json)));
        return BatchAsync(null, [ValuePutOperation.Serialize(put, Lease.Client)], timeout, cancellationToken);
    }

    /// <summary>Deletes a key with the lock's <c>{tag}</c>, if this holder still has the lock.</summary>
    /// <param name="key">The key, in the lock's keyspace.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The outcome of the write is then unknown.</param>
    /// <returns>See <see cref="BatchAsync"/>.</returns>
    public Task<WriteResult> DeleteAsync(string key, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        BatchAsync(null, [Do.Delete(key)], timeout, cancellationToken);

    /// <summary>
    /// Runs operations atomically, if this holder still has the lock. The shard checks that in the same log entry, so no pause of this
    /// process can come between the check and the write. All keys need the lock's <c>{tag}</c>: that of its name, or else the whole name.
    /// </summary>
    /// <param name="conditions">Further conditions, see <see cref="When"/>. Null if none.</param>
    /// <param name="then">The operations, see <see cref="Do"/>.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The outcome of the write is then unknown.</param>
    /// <returns>
    /// <see cref="AppliedBatch"/> only if the operations have run. <see cref="Rejected"/> with
    /// <see cref="RejectionReason.FencingTokenStale"/> if the lock is not held any more, with
    /// <see cref="RejectionReason.PreconditionFailed"/> if a condition does not hold, or with
    /// <see cref="RejectionReason.InvalidArgument"/> if a key lacks the tag. Otherwise see <see cref="IMultiDcClient.WriteAsync"/>.
    /// </returns>
    public async Task<WriteResult> BatchAsync(
        IEnumerable<Compare>? conditions, IEnumerable<WriteOperation> then, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(then);
        var batch = (BatchOperation)ValuePutOperation.Serialize(Lease.Holding.Protect(conditions, then), Lease.Client);
        if ((Expiring.ExpiringOperations.DescribeProblem(batch) ?? Lease.Holding.DescribeStranger(batch)) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        var result = await Lease.Client.WriteAsync(Lease.Keyspace, batch, timeout, cancellationToken).ConfigureAwait(false);
        if (result is not AppliedBatch { Succeeded: false } failed)
        {
            return result;
        }

        if (Lease.Holding.IsShownBy(failed.Results[0].Entry))
        {
            return new Rejected(RejectionReason.PreconditionFailed, "a condition does not hold") { Revision = failed.Revision };
        }

        // The caller finds Lost cancelled. That takes another thread a moment, and does not wait for callbacks.
        Lose();
        SpinWait.SpinUntil(() => Lost.IsCancellationRequested);
        return new Rejected(RejectionReason.FencingTokenStale, $"the holder with token {Token} does not have '{Name}' any more")
        {
            Revision = failed.Revision,
        };
    }
}
