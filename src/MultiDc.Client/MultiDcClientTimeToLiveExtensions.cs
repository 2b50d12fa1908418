using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Keys with a time to live.</summary>
public static class MultiDcClientTimeToLiveExtensions
{
    /// <summary>
    /// Sets a key that is deleted after its time to live, see <see cref="TimeToLive"/>. A later put or compare-and-set without a time to
    /// live makes the key permanent. An add, append or max does not change the time.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeToLive">The time after which the key is deleted.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>
    /// See <see cref="IMultiDcClient.PutAsync"/>. After <see cref="Unknown"/> the key may exist, and is then deleted in time.
    /// </returns>
    public static Task<WriteResult> PutAsync(
        this IMultiDcClient client, string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeToLive timeToLive,
        TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client.WriteAsync(keyspace, new ExpiringPutOperation(key, value, timeToLive), timeout, cancellationToken);
    }

    /// <inheritdoc
    /// cref="PutAsync(IMultiDcClient, string, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, TimeToLive, TimeSpan?, CancellationToken)"/>
    public static Task<WriteResult> PutAsync(
        this IMultiDcClient client, string keyspace, string key, string value, TimeToLive timeToLive, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(keyspace, UnicodeText.ToBytes(key), UnicodeText.ToBytes(value), timeToLive, timeout, cancellationToken);
}
