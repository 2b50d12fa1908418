namespace MultiDc.Client;

/// <summary>The writes of a handle that take a <see cref="TimeToLive"/>.</summary>
/// <remarks>As members of the handle, they would make calls with <c>null</c>, <c>default</c> or <c>new(…)</c> ambiguous.</remarks>
public static class MultiDcKeyspaceTimeToLiveExtensions
{
    /// <summary>Sets a key that is deleted after its time to live (null: never), and returns its new revision.</summary>
    public static Task<Revision> PutAsync(
        this MultiDcKeyspace keyspace, string key, string value, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        keyspace.PutAsync(key, value, timeToLive?.Length, cancellationToken);

    /// <summary>Sets a key that is deleted after its time to live (null: never), and returns its new revision.</summary>
    public static Task<Revision> PutAsync(
        this MultiDcKeyspace keyspace, string key, ReadOnlyMemory<byte> value, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.PutAsync(key, value, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.PutValueAsync{T}(string, T, TimeSpan?, CancellationToken)"/>
    public static Task<Revision> PutValueAsync<T>(
        this MultiDcKeyspace keyspace, string key, T value, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        keyspace.PutValueAsync<T>(key, value, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public static Task<Revision?> TryPutAsync(
        this MultiDcKeyspace keyspace, string key, string value, Revision? expected, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.TryPutAsync(key, value, expected, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public static Task<Revision?> TryPutAsync(
        this MultiDcKeyspace keyspace, string key, ReadOnlyMemory<byte> value, Revision? expected, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.TryPutAsync(key, value, expected, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.TryPutAsync(string, string, Revision?, CancellationToken)"/>
    public static Task<Revision?> TryPutValueAsync<T>(
        this MultiDcKeyspace keyspace, string key, T value, Revision? expected, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.TryPutValueAsync<T>(key, value, expected, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.AddAsync(string, long, TimeSpan?, CancellationToken)"/>
    public static Task<long> AddAsync(
        this MultiDcKeyspace keyspace, string key, long delta, TimeToLive? timeToLive, CancellationToken cancellationToken = default) =>
        keyspace.AddAsync(key, delta, timeToLive?.Length, cancellationToken);

    /// <inheritdoc cref="MultiDcKeyspace.UpdateAsync{T}(string, Func{T, T}, TimeSpan?, CancellationToken)"/>
    public static Task<T> UpdateAsync<T>(
        this MultiDcKeyspace keyspace, string key, Func<T?, T> update, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.UpdateAsync<T>(key, update, timeToLive?.Length, cancellationToken);

    /// <summary>Like <see cref="UpdateAsync{T}"/>, for a value that is plain text.</summary>
    public static Task<string> UpdateStringAsync(
        this MultiDcKeyspace keyspace, string key, Func<string?, string> update, TimeToLive? timeToLive,
        CancellationToken cancellationToken = default) =>
        keyspace.UpdateStringAsync(key, update, timeToLive?.Length, cancellationToken);
}
