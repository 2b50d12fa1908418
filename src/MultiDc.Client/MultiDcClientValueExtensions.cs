using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>
/// Reads and writes values of .NET types, as JSON or in the format of <see cref="MultiDcClientOptions.ValueSerializer"/>. The methods are
/// not overloads of <c>PutAsync</c>, because those would also accept types that convert to text, and would not store them as text.
/// </summary>
public static class MultiDcClientValueExtensions
{
    /// <summary>Reads a value of a .NET type.</summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="level">How fresh the value must be. Null: the default of the session or keyspace.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <returns>The value, or that the key is absent, or why the read was not served.</returns>
    /// <exception cref="ValueFormatException">The value cannot be converted to this type.</exception>
    public static async Task<ValueRead<T>> GetValueAsync<T>(
        this IMultiDcClient client, string keyspace, string key, ReadLevel? level = null, JsonTypeInfo<T>? json = null,
        TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(client);
        var bytes = UnicodeText.ToBytes(key);
        var result = level is { } fresh
            ? await client.GetAsync(keyspace, bytes, fresh, timeout, cancellationToken).ConfigureAwait(false)
            : await client.GetAsync(keyspace, bytes, timeout, cancellationToken).ConfigureAwait(false);
        return result is ReadServed served
            ? new(served.Entry is { } entry ? new(Read(entry, client.ValueSerializer, json), entry) : null, served)
            : new(null, null, (ReadRejected)result);
    }

    /// <summary>Sets a key to a value of a .NET type.</summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeToLive">The time after which the key is deleted. Null: never.</param>
    /// <param name="guard">A fencing token, which must not be stale. Null if none.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>See <see cref="IMultiDcClient.PutAsync"/>.</returns>
    /// <exception cref="ArgumentException">The value would not come back as it is. The message names the member.</exception>
    public static Task<WriteResult> PutValueAsync<T>(
        this IMultiDcClient client, string keyspace, string key, T value, TimeToLive? timeToLive = null, Guard? guard = null,
        JsonTypeInfo<T>? json = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(client);
        var (keyBytes, bytes) = (UnicodeText.ToBytes(key), Write(value, client.ValueSerializer, json));
        return timeToLive is null && guard is null
            ? client.PutAsync(keyspace, keyBytes, bytes, timeout, cancellationToken)
            : client.WriteAsync(
                keyspace,
                timeToLive is { } life
                    ? new ExpiringPutOperation(keyBytes, bytes, life) { Guard = guard }
                    : new PutOperation(keyBytes, bytes) { Guard = guard },
                timeout,
                cancellationToken);
    }

    /// <summary>
    /// Sets a key to a value of a .NET type if the key still has exactly the bytes that were read. Without a time to live the key becomes
    /// permanent, even if it had one.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="expected">The entry that was read, see <see cref="ValueRead{T}.Entry"/>. Null: the key must be absent.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeToLive">The time after which the key is deleted. Null: never.</param>
    /// <param name="guard">A fencing token, which must not be stale. Null if none.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <param name="timeout">The time limit. Null: <see cref="MultiDcClientOptions.DefaultTimeout"/>.</param>
    /// <param name="cancellationToken">
    /// Cancels the call, which then throws <see cref="OperationCanceledException"/>. The outcome of the write is unknown.
    /// </param>
    /// <returns>See <see cref="IMultiDcClient.CompareAndSetAsync"/>.</returns>
    /// <exception cref="ArgumentException">The value would not come back as it is. The message names the member.</exception>
    public static Task<WriteResult> CompareAndSetValueAsync<T>(
        this IMultiDcClient client, string keyspace, string key, ValueEntry<T>? expected, T value, TimeToLive? timeToLive = null,
        Guard? guard = null, JsonTypeInfo<T>? json = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(client);
        var (keyBytes, bytes, present) = (UnicodeText.ToBytes(key), Write(value, client.ValueSerializer, json), expected?.Stored.Value);
        return timeToLive is null && guard is null
            ? client.CompareAndSetAsync(keyspace, keyBytes, present, bytes, timeout, cancellationToken)
            : client.WriteAsync(
                keyspace,
                timeToLive is { } life
                    ? new ExpiringPutOperation(keyBytes, bytes, life)
                    {
                        If = present is { } same ? Compare.ValueEquals(keyBytes, same) : Compare.Absent(keyBytes),
                        Guard = guard,
                    }
                    : new CompareAndSetOperation(keyBytes, present, bytes) { Guard = guard },
                timeout,
                cancellationToken);
    }

    /// <summary>Converts the value of an entry to a .NET type, for example after a scan or in a watch.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="client">The client whose serializer is used.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <exception cref="ValueFormatException">The value cannot be converted to this type.</exception>
    public static T ValueAs<T>(this KeyValueEntry entry, IMultiDcClient client, JsonTypeInfo<T>? json = null)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(client);
        return Read(entry, client.ValueSerializer, json);
    }

    internal static ReadOnlyMemory<byte> Write<T>(T value, IValueSerializer serializer, JsonTypeInfo<T>? json)
    {
        if (value is null)
        {
            throw new ArgumentNullException(nameof(value), "a value is not null: delete the key instead");
        }

        if (json is null)
        {
            return serializer.Serialize(value);
        }

        var bytes = JsonSerializer.SerializeToUtf8Bytes(value, json);
        Values.RoundTrip.Require(value, () => JsonSerializer.Deserialize(bytes, json), json);
        return bytes;
    }

    internal static T Read<T>(KeyValueEntry entry, IValueSerializer serializer, JsonTypeInfo<T>? json)
    {
        T? value;
        try
        {
            value = json is null ? serializer.Deserialize<T>(entry.Value) : JsonSerializer.Deserialize(entry.Value.Span, json);
        }
        catch (Exception exception)
        {
            throw new ValueFormatException(entry.Key, typeof(T), exception.Message, exception);
        }

        return value ?? throw new ValueFormatException(entry.Key, typeof(T), "it is null", null);
    }
}
