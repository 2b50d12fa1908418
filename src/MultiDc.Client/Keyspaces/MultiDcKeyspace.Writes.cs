using MultiDc.Client.Values;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Puts, deletions, counters and batches.</summary>
public sealed partial class MultiDcKeyspace
{
    /// <summary>Sets a key, and returns its new revision. The key becomes permanent, even if it had a time to live.</summary>
    public Task<Revision> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, null, cancellationToken);

    /// <summary>Sets a key that is deleted after its <see cref="TimeToLive"/> (null: never), and returns its new revision.</summary>
    public Task<Revision> PutAsync(string key, string value, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(key, UnicodeText.ToBytes(value), timeToLive, cancellationToken);

    /// <inheritdoc cref="PutAsync(string, string, CancellationToken)"/>
    public Task<Revision> PutAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, null, cancellationToken);

    /// <inheritdoc cref="PutAsync(string, string, TimeToLive?, CancellationToken)"/>
    public async Task<Revision> PutAsync(
        string key, ReadOnlyMemory<byte> value, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        (await WriteAsync(Do.PutBytes(key, value, timeToLive?.Length), cancellationToken).ConfigureAwait(false)).Revision;

    /// <summary>Sets a key to a value of a .NET type, and returns its new revision. The key becomes permanent.</summary>
    /// <exception cref="ArgumentException">The value would not come back as it is. The message names the member.</exception>
    public Task<Revision> PutValueAsync<T>(string key, T value, CancellationToken cancellationToken = default) =>
        PutValueAsync(key, value, null, cancellationToken);

    /// <inheritdoc cref="PutAsync(string, string, TimeToLive?, CancellationToken)"/>
    /// <exception cref="ArgumentException">The value would not come back as it is. The message names the member.</exception>
    public Task<Revision> PutValueAsync<T>(string key, T value, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(key, BytesOf(key, value, null), timeToLive, cancellationToken);

    /// <summary>
    /// Sets a key if its <see cref="KeyValueEntry.ModifyRevision"/> is the expected one. Null expects that the key is absent. Without a
    /// time to live the key becomes permanent.
    /// </summary>
    /// <returns>The key's new revision. Null if the key has another revision; nothing has changed then.</returns>
    public Task<Revision?> TryPutAsync(string key, string value, Revision? expected, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, value, expected, null, cancellationToken);

    /// <inheritdoc cref="TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public Task<Revision?> TryPutAsync(
        string key, string value, Revision? expected, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, UnicodeText.ToBytes(value), expected, timeToLive, cancellationToken);

    /// <inheritdoc cref="TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public Task<Revision?> TryPutAsync(
        string key, ReadOnlyMemory<byte> value, Revision? expected, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, value, expected, null, cancellationToken);

    /// <inheritdoc cref="TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public Task<Revision?> TryPutAsync(
        string key, ReadOnlyMemory<byte> value, Revision? expected, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        TryWriteAsync(Do.PutBytes(key, value, timeToLive?.Length), expected, cancellationToken);

    /// <inheritdoc cref="TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public Task<Revision?> TryPutValueAsync<T>(string key, T value, Revision? expected, CancellationToken cancellationToken = default) =>
        TryPutValueAsync(key, value, expected, null, cancellationToken);

    /// <inheritdoc cref="TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public Task<Revision?> TryPutValueAsync<T>(
        string key, T value, Revision? expected, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, BytesOf(key, value, null), expected, timeToLive, cancellationToken);

    /// <summary>Deletes a key. It succeeds also if the key is absent.</summary>
    public Task DeleteAsync(string key, CancellationToken cancellationToken = default) => WriteAsync(Do.Delete(key), cancellationToken);

    /// <summary>Deletes a key if its <see cref="KeyValueEntry.ModifyRevision"/> is the expected one. Otherwise returns false.</summary>
    public async Task<bool> TryDeleteAsync(string key, Revision expected, CancellationToken cancellationToken = default) =>
        await TryWriteAsync(Do.Delete(key), expected, cancellationToken).ConfigureAwait(false) is not null;

    /// <summary>Adds to a counter without reading it first, and returns the sum. An absent key counts as 0.</summary>
    public Task<long> AddAsync(string key, long delta, CancellationToken cancellationToken = default) =>
        AddAsync(key, delta, null, cancellationToken);

    /// <summary>
    /// Adds to a counter, and returns the sum. If this call creates the counter, it gets the <see cref="TimeToLive"/> (null: none). A
    /// counter that exists keeps its time. So it counts what happens in one window of time.
    /// </summary>
    public Task<long> AddAsync(string key, long delta, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        WriteNumberAsync(timeToLive is { } time ? Do.Add(key, delta, time.Length) : Do.Add(key, delta), cancellationToken);

    /// <summary>Raises a counter to at least the given number, and returns the counter.</summary>
    public Task<long> MaxAsync(string key, long number, CancellationToken cancellationToken = default) =>
        WriteNumberAsync(Do.Max(key, number), cancellationToken);

    /// <summary>
    /// Runs operations of <see cref="Do"/> atomically. Unless the keyspace has transactions, give all keys a common <c>{tag}</c>.
    /// </summary>
    public Task<AppliedBatch> BatchAsync(IEnumerable<WriteOperation> then, CancellationToken cancellationToken = default) =>
        BatchAsync(null, then, null, cancellationToken);

    /// <summary>
    /// Runs operations of <see cref="Do"/> atomically if all conditions of <see cref="When"/> hold. If one does not hold, that is no
    /// exception: <see cref="AppliedBatch.Succeeded"/> is false. Unless the keyspace has transactions, give all keys a common
    /// <c>{tag}</c>.
    /// </summary>
    public Task<AppliedBatch> BatchAsync(
        IEnumerable<Compare>? conditions, IEnumerable<WriteOperation> then, CancellationToken cancellationToken = default) =>
        BatchAsync(conditions, then, null, cancellationToken);

    /// <summary>
    /// Runs <paramref name="then"/> atomically if all conditions hold, and else <paramref name="otherwise"/>.
    /// <see cref="AppliedBatch.Succeeded"/> says which has run. A batch with <paramref name="otherwise"/> must have all its keys in one
    /// shard, also in a keyspace with transactions: give them a common <c>{tag}</c>.
    /// </summary>
    public async Task<AppliedBatch> BatchAsync(
        IEnumerable<Compare>? conditions, IEnumerable<WriteOperation>? then, IEnumerable<WriteOperation>? otherwise,
        CancellationToken cancellationToken = default) =>
        (AppliedBatch)await WriteAsync(BatchOperation.Of(conditions, then, otherwise), cancellationToken).ConfigureAwait(false);

    /// <summary>Runs any operation once, see <see cref="IMultiDcClient.WriteAsync"/>.</summary>
    public async Task<Applied> WriteAsync(WriteOperation operation, CancellationToken cancellationToken = default) =>
        EnsureApplied(await SendAsync(operation, cancellationToken).ConfigureAwait(false), operation);

    /// <summary>Sets a key if it is still as it was read. Of a large value, only the change is sent.</summary>
    /// <returns>The key's new revision. Null if the key has another revision; nothing has changed then.</returns>
    internal Task<Revision?> TryReplaceAsync(KeyValueEntry read, ReadOnlyMemory<byte> value, TimeToLive? timeToLive) => TryWriteAsync(
        Do.PutBytes(read.KeyText(), value, timeToLive?.Length), read.ModifyRevision, read.Value, CancellationToken.None);

    private Applied EnsureApplied(WriteResult result, WriteOperation operation) =>
        result as Applied ?? result.EnsureApplied(Name, TextOf(operation.Key));

    private Task<WriteResult> SendAsync(WriteOperation operation, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(operation);
        var guarded = operation.Guard is null && settings.Guard is { } guard ? operation with { Guard = guard } : operation;
        return Client.WriteAsync(Name, ValuePutOperation.Serialize(guarded, Client), settings.Timeout, cancellationToken);
    }

    private async Task<long> WriteNumberAsync(WriteOperation operation, CancellationToken cancellationToken) =>
        ((AppliedNumber)await WriteAsync(operation, cancellationToken).ConfigureAwait(false)).Number;

    private Task<Revision?> TryWriteAsync(WriteOperation step, Revision? expected, CancellationToken cancellationToken) =>
        TryWriteAsync(step, expected, default, cancellationToken);

    private async Task<Revision?> TryWriteAsync(
        WriteOperation step, Revision? expected, ReadOnlyMemory<byte> knownValue, CancellationToken cancellationToken)
    {
        var unchanged = expected is { } revision
            ? Compare.ModifyRevision(step.Key, CompareRelation.Equal, revision) with { KnownValue = knownValue }
            : Compare.Absent(step.Key);

        WriteOperation operation = step is ExpiringPutOperation put ? put with { If = unchanged } : BatchOperation.Of([unchanged], [step]);
        var result = await SendAsync(operation, cancellationToken).ConfigureAwait(false);
        return result is AppliedBatch { Succeeded: false } or Rejected { Reason: RejectionReason.PreconditionFailed }
            ? null
            : EnsureApplied(result, step).Revision;
    }
}
