using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// Reads the store in a database, all in one read-only transaction. It raises no epoch, and accepts any server: also a standby, or a
/// restored backup. Members throw <see cref="NpgsqlException"/> if the database fails.
/// </summary>
internal sealed class PostgresInspection : IStoppedStore
{
    private const int SchemaVersion = 1;
    private const int PageRows = 128;

    private readonly NpgsqlConnection connection;

    private PostgresInspection(NpgsqlConnection connection, string description)
    {
        this.connection = connection;
        Description = description;
        Query("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL enable_seqscan = off; SET LOCAL enable_sort = off; "
            + "SET LOCAL jit = off; SET LOCAL idle_in_transaction_session_timeout = 0");
        Identity = Query("SELECT v.version, s.identity FROM multidc.schema_version v LEFT JOIN multidc.store s ON true") switch
        {
            [[SchemaVersion, byte[] identity]] => Decode(null, "store", identity, StoreRecords.DecodeIdentity),
            [[int version and not SchemaVersion, _]] => throw new StoreOpenException(
                $"{description} has schema multidc of version {version}, and this program knows {SchemaVersion}"),
            _ => throw new StoreOpenException($"{description} holds no store: its table multidc.store is empty"),
        };
    }

    /// <summary>The name and place of the database, for messages. Contains no secrets.</summary>
    public string Description { get; }

    public StoreIdentity Identity { get; }

    public string? Loss => null;

    /// <exception cref="ArgumentException">The connection string cannot be read.</exception>
    /// <exception cref="StoreOpenException">The database cannot be reached, or holds no store.</exception>
    public static PostgresInspection Open(string connectionString)
    {
        new PostgresReplicaStoreOptions { ConnectionString = connectionString, ClusterId = "any" }.Validate();
        var description = PostgresDatabase.Describe(connectionString);
        var settings = PostgresTls.Read(connectionString);
        settings.Pooling = false;
        var connection = new NpgsqlConnection(settings.ConnectionString);
        try
        {
            connection.Open();
            return new(connection, description);
        }
        catch (Exception exception)
        {
            connection.Dispose();
            if (exception is NpgsqlException or TimeoutException or System.Net.Sockets.SocketException)
            {
                throw new StoreOpenException(
                    $"{description} cannot be read: {exception.Message}{PostgresTls.AdviceFor(exception)}", exception);
            }

            throw;
        }
    }

    public IReadOnlyList<ReplicaName> ListReplicas() =>
        [.. Query("SELECT name FROM multidc.replica ORDER BY slot").Select(static row => new ReplicaName((string)row[0]))];

    public StoredReplica Describe(ReplicaName replica)
    {
        var row = Query(
            "SELECT r.slot, r.record, r.hard_state, r.log_start, a.record, (SELECT max(index) FROM multidc.log l WHERE l.slot = r.slot) "
            + "FROM multidc.replica r LEFT JOIN multidc.applied a USING (slot, generation) WHERE r.name = $1",
            replica.Value)[0];
        var key = $"replica/{row[0]}";
        var record = Decode(replica, key, (byte[])row[1], StoreRecords.DecodeReplica);
        var start = Decode(replica, key, (byte[])row[3], static bytes => SnapshotMetadataCodec.Decode(bytes));
        return new(
            replica,
            (uint)(int)row[0],
            new(record.Epoch),
            record.Generation,
            Decode(replica, key, (byte[])row[2], static bytes => HardStateCodec.Decode(bytes)),
            start,
            new(Math.Max(row[5] is long last ? (ulong)last : 0, start.LastIncluded.Index.Value)),
            new(row[4] is byte[] applied ? Decode(replica, $"applied/{row[0]}", applied, StoreRecords.DecodeApplied) : 0));
    }

    public byte[]? GetRecord(string name) => Query("SELECT value FROM multidc.record WHERE key = $1", name) is [[byte[] value]]
        ? Decode(null, $"record/{name}", value, StoreRecords.DecodeRecord)
        : null;

    public IEnumerable<LogEntry> EntriesOf(StoredReplica replica, LogIndex after) => Pages(
            last => Query(
                $"SELECT index, entry FROM multidc.log WHERE slot = $1 AND index > $2 ORDER BY index LIMIT {PageRows}",
                (int)replica.Slot, last ?? (long)after.Value))
        .Select(row => Decode(replica.Name, $"log/{replica.Slot}/{row[0]}", (byte[])row[1], static bytes => EntryCodec.Decode(bytes)));

    public ReadOnlyMemory<byte>? GetRow(StoredReplica replica, ReadOnlyMemory<byte> key) =>
        Query(
            "SELECT key, value FROM multidc.state WHERE slot = $1 AND generation = $2 AND key = $3",
            (int)replica.Slot, (int)replica.Generation, key.ToArray()) is [var row]
            ? RowOf(replica, row).Value
            : (ReadOnlyMemory<byte>?)null;

    public IEnumerable<StateRow> RowsOf(StoredReplica replica, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to)
    {
        object[] end = to is { } bound ? [bound.ToArray()] : [];
        return Pages(last => Query(
                $"SELECT key, value FROM multidc.state WHERE slot = $1 AND generation = $2 AND key {(last is null ? ">=" : ">")} $3 "
                + $"{(to is null ? "" : "AND key < $4 ")}ORDER BY key LIMIT {PageRows}",
                [(int)replica.Slot, (int)replica.Generation, last ?? from.ToArray(), .. end]))
            .Select(row => RowOf(replica, row));
    }

    public void Dispose() => connection.Dispose();

    // The query gets the first column of the last row before its page, or null.
    private static IEnumerable<object[]> Pages(Func<object?, List<object[]>> query)
    {
        for (var page = query(null); page.Count > 0; page = page.Count < PageRows ? [] : query(page[^1][0]))
        {
            foreach (var row in page)
            {
                yield return row;
            }
        }
    }

    private static StateRow RowOf(StoredReplica replica, object[] row) =>
        new((byte[])row[0], StateValues.Decode(replica.Name, (int)replica.Slot, (int)replica.Generation, (byte[])row[0], (byte[])row[1]));

    private static T Decode<T>(ReplicaName? replica, string key, byte[] bytes, Func<byte[], T> decode)
    {
        try
        {
            return decode(bytes);
        }
        catch (CodecException exception)
        {
            throw new StoreCorruptedException(replica, key, exception.Message, exception);
        }
    }

    private List<object[]> Query(string sql, params object[] values)
    {
        using var command = new NpgsqlCommand(sql, connection);
        foreach (var value in values)
        {
            command.Parameters.Add(new NpgsqlParameter { Value = value });
        }

        using var reader = command.ExecuteReader();
        var rows = new List<object[]>();
        while (reader.Read())
        {
            rows.Add(new object[reader.FieldCount]);
            reader.GetValues(rows[^1]);
        }

        return rows;
    }
}
