namespace MultiDc.OrleansProviders;

/// <summary>A grain's stored state, as a query has read it.</summary>
/// <param name="Id">The grain.</param>
/// <param name="State">A copy of its state, which was current at some moment during the query.</param>
/// <param name="Cursor">Pass this as <c>after</c> to continue behind this grain. It is safe in a URL, and valid in every silo.</param>
/// <typeparam name="TState">The type of the state.</typeparam>
public sealed record StoredGrain<TState>(GrainId Id, TState State, string Cursor);

/// <summary>
/// Lists and finds grains by their stored state, without activating them. Every silo with MultiDc grain storage provides this service.
/// </summary>
/// <remarks>
/// Reads are linearizable. A grain that matches throughout a query is returned exactly once, whoever wrote its state. A grain whose indexed
/// value changes meanwhile may be omitted, or appear twice in a range. A query that cannot be exact throws: a
/// <see cref="Client.MultiDcRejectedException"/> if MultiDc or the index is not ready, and an <see cref="OrleansException"/> that names the
/// key if a state cannot be read.
/// </remarks>
public interface IGrainQueries
{
    /// <summary>
    /// Lists the grains of a class that have any stored state, in a stable order. The list shows each batch and transaction of MultiDc
    /// completely or not at all, so all keys are read before the first grain is returned.
    /// </summary>
    /// <param name="after">The last grain of the previous page. With it, this call is <see cref="ListPagedAsync"/>.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    /// <typeparam name="TGrain">The grain class, not its interface.</typeparam>
    IAsyncEnumerable<GrainId> ListAsync<TGrain>(GrainId? after = null, CancellationToken cancellationToken = default);

    /// <summary>Like <see cref="ListAsync"/>, but reads only as far as you enumerate. The result can show part of a batch.</summary>
    /// <param name="after">The last grain of the previous page.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    /// <typeparam name="TGrain">The grain class, not its interface.</typeparam>
    IAsyncEnumerable<GrainId> ListPagedAsync<TGrain>(GrainId? after = null, CancellationToken cancellationToken = default) =>
        ListAsync<TGrain>(after, cancellationToken);

    /// <summary>
    /// Reads one state of all grains of a class, in a stable order. It needs no index. The result shows each batch and transaction of
    /// MultiDc completely or not at all, so all states are read before the first is returned. Above 16 MiB, they go to a temporary file.
    /// </summary>
    /// <param name="stateName">The name of the state. It is required only if the class has several states of this type.</param>
    /// <param name="after">The cursor of the last grain of the previous page. With it, this call is <see cref="ScanPagedAsync"/>.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    /// <typeparam name="TGrain">The grain class, not its interface.</typeparam>
    /// <typeparam name="TState">The type of the state.</typeparam>
    IAsyncEnumerable<StoredGrain<TState>> ScanAsync<TGrain, TState>(
        string? stateName = null, string? after = null, CancellationToken cancellationToken = default);

    /// <summary>Like <see cref="ScanAsync"/>, but reads only as far as you enumerate. The result can show part of a batch.</summary>
    /// <param name="stateName">The name of the state. It is required only if the class has several states of this type.</param>
    /// <param name="after">The cursor of the last grain of the previous page.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    /// <typeparam name="TGrain">The grain class, not its interface.</typeparam>
    /// <typeparam name="TState">The type of the state.</typeparam>
    IAsyncEnumerable<StoredGrain<TState>> ScanPagedAsync<TGrain, TState>(
        string? stateName = null, string? after = null, CancellationToken cancellationToken = default) =>
        ScanAsync<TGrain, TState>(stateName, after, cancellationToken);

    /// <summary>Finds the grains whose indexed value equals the given one.</summary>
    /// <param name="index">An index that this silo has added.</param>
    /// <param name="value">The value. Strings are compared exactly, including their case.</param>
    /// <param name="after">The cursor of the last grain of the previous page.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    IAsyncEnumerable<StoredGrain<TState>> FindAsync<TGrain, TState, TValue>(
        GrainIndex<TGrain, TState, TValue> index, TValue value, string? after = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Finds the grains whose indexed value is in a range, ordered by that value. Strings are compared as UTF-8, and only their first 100
    /// bytes determine the order of the results.
    /// </summary>
    /// <remarks>To omit a bound of a value type, declare the index with the nullable type, such as <c>decimal?</c>.</remarks>
    /// <param name="index">An index that this silo has added.</param>
    /// <param name="from">The smallest value to include. Null for no lower bound.</param>
    /// <param name="before">The smallest value to exclude. Null for no upper bound.</param>
    /// <param name="descending">True to return the greatest values first.</param>
    /// <param name="after">The cursor of the last grain of the previous page.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    IAsyncEnumerable<StoredGrain<TState>> FindRangeAsync<TGrain, TState, TValue>(
        GrainIndex<TGrain, TState, TValue> index, TValue? from, TValue? before, bool descending = false, string? after = null,
        CancellationToken cancellationToken = default);

    /// <summary>Waits without a time limit until an index can be queried.</summary>
    /// <exception cref="OrleansException">A state cannot be indexed, or the selector does not depend only on the stored state.</exception>
    /// <param name="index">An index that this silo has added.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    Task WaitForIndexAsync<TGrain, TState, TValue>(GrainIndex<TGrain, TState, TValue> index, CancellationToken cancellationToken = default);
}
