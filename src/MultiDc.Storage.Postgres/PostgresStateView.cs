using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// The rows of a replica at one applied index. Consists of the rows that were not written at that time, and a snapshot of the database. The
/// snapshot is a repeatable-read transaction with its own connection. It begins at the first read, or before later rows are written.
/// </summary>
internal sealed class PostgresStateView(
    ReplicaOpening opening, PostgresDatabase database, ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] layers)
    : IReplicaStateView
{
    private const int FirstPageRows = 64;
    private const int MaxPageRows = 2000;
    private const int PageBytes = 512 * 1024;

    private readonly int generation = opening.Rows.Generation;
    private readonly SemaphoreSlim turn = new(1);
    private NpgsqlConnection? connection;
    private Exception? failure;
    private bool disposed;

    public LogIndex Applied { get; } = new(opening.Rows.Applied);

    public async ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref disposed), this);
        foreach (var layer in layers)
        {
            if (layer.TryGetValue(key, out var value))
            {
                return value;
            }
        }

        const string sql = "SELECT key, value FROM multidc.state WHERE slot = $1 AND generation = $2 AND key = $3";
        var rows = await ReadAsync(sql, key, null, null, cancellationToken).ConfigureAwait(false);
        return rows.Count == 0 ? (ReadOnlyMemory<byte>?)null : rows[0].Value;
    }

    public IAsyncEnumerable<StateRow> ScanAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to,
        CancellationToken cancellationToken = default) =>
        ScanFirstAsync(from, to, isBackwards: false, int.MaxValue, cancellationToken);

    public IAsyncEnumerable<StateRow> ScanBackwardsAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to,
        CancellationToken cancellationToken = default) =>
        ScanFirstAsync(from, to, isBackwards: true, int.MaxValue, cancellationToken);

    public async IAsyncEnumerable<StateRow> ScanFirstAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, bool isBackwards, int maxRows,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var unwritten = Unwritten(from, to, isBackwards);
        var pageRows = Math.Clamp(maxRows, 1, FirstPageRows);
        for (var more = to is null || from.Span.SequenceCompareTo(to.Value.Span) < 0; more;)
        {
            var page = await ReadPageAsync(from, to, isBackwards, pageRows, cancellationToken).ConfigureAwait(false);
            more = page.Count == pageRows;
            foreach (var row in page)
            {
                while (unwritten.TryPeek(out var change) && change.Key.Span.SequenceCompareTo(row.Key.Span) is not 0 and var order
                    && order > 0 == isBackwards)
                {
                    unwritten.Dequeue();
                    if (change.Value is { } value)
                    {
                        yield return new StateRow(change.Key, value);
                    }
                }

                if (unwritten.TryPeek(out var same) && same.Key.Span.SequenceEqual(row.Key.Span))
                {
                    unwritten.Dequeue();
                    if (same.Value is { } value)
                    {
                        yield return new StateRow(same.Key, value);
                    }
                }
                else
                {
                    yield return row;
                }
            }

            if (more)
            {
                // The next page ends before the last row, or begins at the smallest key after it. Its length follows from their size.
                to = isBackwards ? page[^1].Key : to;
                from = isBackwards ? from : (byte[])[.. page[^1].Key.Span, 0];
                var bytes = page.Sum(static row => row.Key.Length + row.Value.Length) + 1;
                pageRows = (int)Math.Clamp((long)PageBytes * page.Count / bytes, 1, MaxPageRows);
            }
        }

        foreach (var (key, change) in unwritten)
        {
            if (change is { } value)
            {
                yield return new StateRow(key, value);
            }
        }
    }

    /// <summary>Begins the snapshot now, unless it has begun. If this fails, later reads throw the exception.</summary>
    public async Task TakeSnapshotAsync()
    {
        await turn.WaitAsync().ConfigureAwait(false);
        try
        {
            await BeginAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            failure ??= PostgresDatabase.IsOfDatabase(exception) ? database.Explain(exception) : exception;
        }
        finally
        {
            opening.Rows.RemoveUnread(this);
            turn.Release();
            CloseIfDisposed();
        }
    }

    public void Dispose()
    {
        Volatile.Write(ref disposed, true);
        opening.Rows.RemoveUnread(this);
        CloseIfDisposed();
    }

    // Also called after each read, because Dispose does not wait for one.
    private void CloseIfDisposed()
    {
        if (Volatile.Read(ref disposed) && turn.Wait(0))
        {
            if (connection is { } open)
            {
                connection = null;
                database.CloseViewConnection(open);
            }

            turn.Release();
        }
    }

    private Queue<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>> Unwritten(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to,
        bool isBackwards)
    {
        var merged = layers[0];
        foreach (var row in layers[1])
        {
            merged = merged.ContainsKey(row.Key) ? merged : merged.Add(row.Key, row.Value);
        }

        var found = merged.Where(row =>
            row.Key.Span.SequenceCompareTo(from.Span) >= 0 && (to is not { } end || row.Key.Span.SequenceCompareTo(end.Span) < 0));
        return new(isBackwards ? found.Reverse() : found);
    }

    private Task<List<StateRow>> ReadPageAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, bool isBackwards, int rows,
        CancellationToken cancellationToken) =>
        ReadAsync(
            $"SELECT key, value FROM multidc.state WHERE slot = $1 AND generation = $2 AND key >= $3{(to is null ? "" : " AND key < $5")} "
                + $"ORDER BY key{(isBackwards ? " DESC" : "")} LIMIT $4",
            from,
            rows,
            to,
            cancellationToken);

    private async Task<List<StateRow>> ReadAsync(
        string sql, ReadOnlyMemory<byte> key, int? limit, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref disposed), this);
            var at = await BeginAsync(cancellationToken).ConfigureAwait(false);
            await using var command = new NpgsqlCommand(sql, at);
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = opening.Slot.Number });
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = generation });
            command.Parameters.Add(new NpgsqlParameter<ReadOnlyMemory<byte>> { TypedValue = key });
            if (limit is { } rows)
            {
                command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = rows });
            }

            if (to is { } end)
            {
                command.Parameters.Add(new NpgsqlParameter<ReadOnlyMemory<byte>> { TypedValue = end });
            }

            return await ReadRowsAsync(command, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception) && exception is not StoreCorruptedException)
        {
            failure ??= database.Explain(exception);
            throw failure;
        }
        finally
        {
            turn.Release();
            CloseIfDisposed();
        }
    }

    private async Task<List<StateRow>> ReadRowsAsync(NpgsqlCommand command, CancellationToken cancellationToken)
    {
        await using var reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        var rows = new List<StateRow>();
        while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            var key = (byte[])reader[0];
            rows.Add(new StateRow(key, StateValues.Decode(opening.Slot, generation, key, (byte[])reader[1])));
        }

        return rows;
    }

    // Called with the semaphore held.
    private async Task<NpgsqlConnection> BeginAsync(CancellationToken cancellationToken)
    {
        if (failure is not null)
        {
            throw failure;
        }

        if (connection is not null)
        {
            return connection;
        }

        var opened = await database.OpenViewConnectionAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            await RequireLatestAsync(opened).ConfigureAwait(false);
        }
        catch
        {
            database.CloseViewConnection(opened);
            throw;
        }

        opening.Rows.RemoveUnread(this);
        return connection = opened;
    }

    /// <summary>Begins the transaction. Throws if a later opening exists, because it may have written rows already.</summary>
    private async Task RequireLatestAsync(NpgsqlConnection opened)
    {
        await using (var begin = new NpgsqlCommand("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", opened))
        {
            await begin.ExecuteNonQueryAsync().ConfigureAwait(false);
        }

        await using var command = new NpgsqlCommand("SELECT epoch FROM multidc.replica WHERE slot = $1 AND generation = $2", opened);
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = opening.Slot.Number });
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = generation });
        if (await command.ExecuteScalarAsync().ConfigureAwait(false) is long epoch && epoch == (long)opening.Epoch.Value)
        {
            return;
        }

        await using var newest = new NpgsqlCommand("SELECT epoch FROM multidc.replica WHERE slot = $1", opened);
        newest.Parameters.Add(new NpgsqlParameter<int> { TypedValue = opening.Slot.Number });
        var current = await newest.ExecuteScalarAsync().ConfigureAwait(false) is long raised ? (ulong)raised : ulong.MaxValue;
        opening.Slot.Raise(current);
        throw new FencedException(opening.Slot.Name, opening.Epoch, new Epoch(current));
    }
}
