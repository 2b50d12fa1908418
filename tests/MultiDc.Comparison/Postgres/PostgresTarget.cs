using System.Diagnostics;
using System.Text;
using MultiDc.Trials.Bench;
using Npgsql;

namespace MultiDc.Comparison.Postgres;

/// <summary>
/// A table in PostgreSQL, read and written on the primary, through a bounded pool of connections that logical clients take by turns: a connection has one statement
/// under way.
/// </summary>
internal sealed class PostgresTarget : IBenchTarget, ITransferTarget, IAsyncDisposable
{
    // Updates find room on the row's page, which spares the index.
    private const string CreateTable = "CREATE TABLE IF NOT EXISTS entry (key bytea PRIMARY KEY, value bytea NOT NULL) WITH (fillfactor = 70)";
    private const string Upsert = "INSERT INTO entry (key, value) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value";
    private const string Select = "SELECT value FROM entry WHERE key = $1";
    private const string Update = "UPDATE entry SET value = $2 WHERE key = $1";
    private const string SelectFrom = "SELECT key, value FROM entry WHERE key > $1 ORDER BY key LIMIT $2";

    private readonly IReadOnlyList<PostgresServer> servers;
    private readonly NpgsqlDataSource source;
    private readonly TimeSpan timeout;

    private PostgresTarget(IReadOnlyList<PostgresServer> servers, NpgsqlDataSource source, TimeSpan timeout) =>
        (this.servers, this.source, this.timeout) = (servers, source, timeout);

    public string Name => "postgres";

    /// <summary>Connects.</summary>
    /// <param name="primary">Npgsql's connection string.</param>
    /// <param name="servers">The primary first; all others are its synchronous standbys.</param>
    /// <param name="connections">At most, to the primary.</param>
    /// <param name="timeout">When an operation is given up, and when the wait for a connection is.</param>
    /// <param name="cancellationToken">The user gave up.</param>
    public static async Task<PostgresTarget> ConnectAsync(
        string primary, IReadOnlyList<PostgresServer> servers, int connections, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await servers[0].RequireDurableAsync(synchronousStandbys: servers.Count - 1, cancellationToken).ConfigureAwait(false);
        var seconds = (int)Math.Ceiling(timeout.TotalSeconds);
        var source = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder(primary)
        {
            MaxPoolSize = connections,
            CommandTimeout = seconds,
            Timeout = seconds,

            // The few statements there are, parsed once in each connection; nothing in a session is ever to be reset.
            MaxAutoPrepare = 10,
            AutoPrepareMinUsages = 1,
            NoResetOnClose = true,
        });
        await using var command = source.CreateCommand(CreateTable);
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        return new(servers, source, timeout);
    }

    public async ValueTask<OperationOutcome> PutAsync(int client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        try
        {
            await using var command = Command(Upsert, key);
            command.Parameters.Add(new NpgsqlParameter<ReadOnlyMemory<byte>> { TypedValue = value });
            await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
            return OperationOutcome.Done;
        }
        catch (NpgsqlException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return OutcomeOf(exception);
        }
    }

    public async ValueTask<OperationOutcome> TransferAsync(
        int client, string from, string to, int amount, CancellationToken cancellationToken)
    {
        // Rows are locked in key order, because PostgreSQL needs a second to find a deadlock.
        var (low, high, gain) = string.CompareOrdinal(from, to) < 0 ? (from, to, -amount) : (to, from, amount);
        for (var startedAt = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return await TryTransferAsync(Encoding.ASCII.GetBytes(low), Encoding.ASCII.GetBytes(high), gain, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (NpgsqlException exception) when (!cancellationToken.IsCancellationRequested)
            {
                if (exception.SqlState != PostgresErrorCodes.SerializationFailure || Stopwatch.GetElapsedTime(startedAt) > timeout)
                {
                    return OutcomeOf(exception);
                }
            }
        }
    }

    public async ValueTask<long?> GetBalanceAsync(string account, CancellationToken cancellationToken)
    {
        await using var command = Command(Select, Encoding.ASCII.GetBytes(account));
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is byte[] text ? Accounts.ToBalance(text) : null;
    }

    public async ValueTask<OperationOutcome> GetAsync(int client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        try
        {
            await using var command = Command(Select, key);
            return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) is null ? OperationOutcome.Absent : OperationOutcome.Done;
        }
        catch (NpgsqlException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return new($"rejected: {NameOf(exception)}");
        }
    }

    public async ValueTask<OperationOutcome> ScanAsync(int client, ReadOnlyMemory<byte> after, int limit, CancellationToken cancellationToken)
    {
        try
        {
            await using var command = Command(SelectFrom, after);
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = limit });
            await using var reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
            while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                _ = reader.GetFieldValue<byte[]>(1);
            }

            return OperationOutcome.Done;
        }
        catch (NpgsqlException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return new($"rejected: {NameOf(exception)}");
        }
    }

    public async ValueTask<OperationOutcome> PingAsync(int client, CancellationToken cancellationToken)
    {
        await using var command = source.CreateCommand("SELECT 1");
        await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
        return OperationOutcome.Done;
    }

    public async Task<IReadOnlyList<ServerUsage>> GetUsageAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(servers.Select(server => server.GetUsageAsync(cancellationToken))).ConfigureAwait(false);

    public async ValueTask DisposeAsync()
    {
        await source.DisposeAsync().ConfigureAwait(false);
        foreach (var server in servers)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>How a statement ended that failed.</summary>
    public static OperationOutcome OutcomeOf(NpgsqlException exception) => exception is PostgresException { SqlState: var state } && !MayHaveCommitted(state)
        ? new($"rejected: {state}")
        : new($"unknown: {NameOf(exception)}");

    // 08: connections. 57: the operator or a shutdown ended it, which may be while it waits for the standbys, when the primary has committed it. 40003: so it says.
    private static bool MayHaveCommitted(string state) => state.StartsWith("08", StringComparison.Ordinal) || state.StartsWith("57", StringComparison.Ordinal) || state == "40003";

    private static string NameOf(NpgsqlException exception) => exception switch
    {
        PostgresException postgres => postgres.SqlState,
        { InnerException: TimeoutException } => "timeout",
        _ => "connection",
    };

    private static NpgsqlBatchCommand Statement(string sql, params ReadOnlySpan<byte[]> values)
    {
        var statement = new NpgsqlBatchCommand(sql);
        foreach (var value in values)
        {
            statement.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = value });
        }

        return statement;
    }

    // Two round trips. The pool rolls back what a connection leaves open.
    private async Task<OperationOutcome> TryTransferAsync(byte[] first, byte[] second, int gain, CancellationToken cancellationToken)
    {
        await using var connection = await source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        await using var reads = new NpgsqlBatch(connection)
        {
            BatchCommands = { Statement("BEGIN ISOLATION LEVEL SERIALIZABLE"), Statement(Select, first), Statement(Select, second) },
        };
        var balances = new List<long>(2);
        await using (var reader = await reads.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false))
        {
            while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                balances.Add(Accounts.ToBalance(reader.GetFieldValue<byte[]>(0)));
                await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        if (balances is not [var ofFirst, var ofSecond])
        {
            return OperationOutcome.Absent;
        }

        await using var writes = new NpgsqlBatch(connection)
        {
            BatchCommands =
            {
                Statement(Update, first, Accounts.ToBytes(ofFirst + gain)), Statement(Update, second, Accounts.ToBytes(ofSecond - gain)),
                Statement("COMMIT"),
            },
        };
        await writes.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        return OperationOutcome.Done;
    }

    private NpgsqlCommand Command(string sql, ReadOnlyMemory<byte> key)
    {
        var command = source.CreateCommand(sql);
        command.Parameters.Add(new NpgsqlParameter<ReadOnlyMemory<byte>> { TypedValue = key });
        return command;
    }
}
