using System.Buffers.Binary;
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// The connections to the database. Each new connection is checked. The store never writes to a server that does not flush, nor to a server
/// that may have lost committed data, even if it replaces the right one later.
/// </summary>
internal sealed class PostgresDatabase : IAsyncDisposable
{
    private const int SchemaVersion = 1;

    // How many calls of RunAsync use a connection at the same time. So a silo that opens a thousand replicas does not need a thousand
    // connections, and no call times out while it waits for one. The committer, the flusher and the two readers need four more.
    private const int MaxErrands = 8;
    private const int MaxConnections = MaxErrands + 4;

    // Every statement reads a few rows by their keys. Its plan must not depend on the planner's estimate of table sizes.
    private const string SessionSettings =
        "SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off; SET jit = off; "
        + "SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; SET plan_cache_mode = force_generic_plan; "
        + "SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0; "
        + "SET client_min_messages = warning; "; // for CommitWitness

    private const string Examination =
        $"SELECT {ServerDurability.Sql}, pg_is_in_recovery(), current_setting('server_encoding'), "
        + "to_regclass('multidc.schema_version') IS NOT NULL";

    private const string Reading = """
        SELECT v.version, s.identity, s.system_identifier, s.timeline, c.system_identifier, multidc.timeline()
        FROM multidc.schema_version v LEFT JOIN multidc.store s ON true, pg_control_system() c
        """;

    private readonly ILogger logger;
    private readonly StoreFailure failure;
    private readonly string clusterId;
    private readonly SemaphoreSlim views;
    private readonly SemaphoreSlim errands = new(MaxErrands);
    private readonly ConcurrentDictionary<NpgsqlConnection, long> viewStarts = new();
    private readonly TimeProvider time;
    private StoreIdentity? identity;
    private long fullUntil = long.MinValue;
    private int health;
    private volatile bool commitsFail;

    public PostgresDatabase(PostgresReplicaStoreOptions options, StoreFailure failure, TimeProvider time, ILogger logger)
    {
        this.time = time;
        this.logger = logger;
        this.failure = failure;
        clusterId = options.ClusterId;
        Description = Describe(options.ConnectionString);
        Durability = new ServerDurability(Description, logger);
        views = new(options.MaxOpenViews);
        var connection = new NpgsqlConnectionStringBuilder(PostgresTls.Read(options.ConnectionString).ConnectionString)
        {
            Pooling = true,
            Enlist = false,
            NoResetOnClose = true,
            MinPoolSize = 0,
            CommandTimeout = (int)options.StatementTimeout.TotalSeconds,
            Timeout = (int)options.ConnectTimeout.TotalSeconds,

            // If a statement is cancelled while it waits for the standby, the server reports success. So the answer to a cancellation is
            // ignored, and the connection is closed.
            CancellationTimeout = -1,
            MaxAutoPrepare = 16,
            AutoPrepareMinUsages = 2,
            MaxPoolSize = MaxConnections,
        };
        connection.ApplicationName ??= "multidc";
        Source = Build(connection);
        connection.MaxPoolSize = options.MaxOpenViews;
        viewSource = Build(connection);
    }

    private readonly NpgsqlDataSource viewSource;

    /// <summary>The name and place of the database, for messages. Contains no secrets.</summary>
    public string Description { get; }

    public NpgsqlDataSource Source { get; }

    public ServerDurability Durability { get; }

    public StoreIdentity Identity => identity ?? throw new InvalidOperationException("the database was not examined");

    /// <summary>The health of the database. Does not include <see cref="StoreFailure"/>.</summary>
    public StoreHealth Health => (StoreHealth)Volatile.Read(ref health);

    /// <summary>For how long the oldest view has held back vacuum. Zero if none is open.</summary>
    public TimeSpan OldestViewAge => viewStarts.Select(view => time.GetElapsedTime(view.Value)).DefaultIfEmpty().Max();

    /// <summary>The host and the database of a connection string.</summary>
    public static string Describe(string connectionString)
    {
        var connection = new NpgsqlConnectionStringBuilder(connectionString);
        return $"database {connection.Database ?? connection.Username} on {connection.Host}:{connection.Port}";
    }

    /// <summary>Connects for the first time. Creates the identity of the store if the database has none.</summary>
    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using var connection = await Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            PostgresLog.Opened(logger, Identity.StoreId, Identity.ClusterId, Description);
        }
        catch (Exception exception) when (exception is NpgsqlException or TimeoutException)
        {
            throw new StoreOpenException($"{Description} cannot be used: {exception.Message}{PostgresTls.AdviceFor(exception)}", exception);
        }
        catch (StoreUnavailableException exception)
        {
            throw new StoreOpenException(exception.Message, exception);
        }
    }

    /// <summary>Runs something short on a connection. Further callers wait in turn.</summary>
    public async Task<T> RunAsync<T>(Func<NpgsqlConnection, Task<T>> errand, CancellationToken cancellationToken)
    {
        await errands.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            await using var connection = await Source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            using var witness = new CommitWitness(connection);
            var result = await errand(connection).ConfigureAwait(false);
            witness.RequireDurable();
            return result;
        }
        finally
        {
            errands.Release();
        }
    }

    /// <summary>Runs one short statement, and returns its rows.</summary>
    public Task<List<T>> QueryAsync<T>(string sql, object[] values, Func<NpgsqlDataReader, T> read, CancellationToken cancellationToken) =>
        RunAsync(
            async connection =>
            {
                await using var command = new NpgsqlCommand(sql, connection);
                command.Parameters.AddRange(Array.ConvertAll(values, static value => new NpgsqlParameter { Value = value }));
                await using var reader = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
                var rows = new List<T>();
                while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
                {
                    rows.Add(read(reader));
                }

                return rows;
            },
            cancellationToken);

    /// <summary>Opens a connection for a view. The view must close it with <see cref="CloseViewConnection"/>.</summary>
    public async Task<NpgsqlConnection> OpenViewConnectionAsync(CancellationToken cancellationToken)
    {
        await views.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var connection = await viewSource.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            viewStarts[connection] = time.GetTimestamp();
            return connection;
        }
        catch
        {
            views.Release();
            throw;
        }
    }

    public void CloseViewConnection(NpgsqlConnection connection)
    {
        viewStarts.TryRemove(connection, out _);
        connection.Dispose();
        views.Release();
    }

    /// <summary>
    /// Returns the exception for the caller of a failed operation. Unless the database has no space, the outcome of the operation is
    /// unknown. If the database is not the one that it was, the store has failed permanently.
    /// </summary>
    public IOException Explain(Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is StoreOpenException)
            {
                return failure.Fail(cause);
            }
        }

        // Each statement is a transaction of its own. After an ERROR it was rolled back. After anything worse, the outcome is unknown.
        if (exception is PostgresException { SqlState: PostgresErrorCodes.DiskFull, InvariantSeverity: "ERROR" })
        {
            Volatile.Write(ref fullUntil, time.GetTimestamp() + (60 * time.TimestampFrequency));
            Set(StoreHealth.ReadOnly, exception);
            return new StoreFullException($"{Description} has no space: {exception.Message}", exception);
        }

        Set(StoreHealth.Unavailable, exception);
        return exception as StoreUnavailableException
            ?? new StoreUnavailableException($"{Description} is not available: {exception.Message}", exception);
    }

    /// <summary>Like <see cref="Explain"/>, for a failed commit.</summary>
    public IOException ExplainCommit(Exception exception)
    {
        commitsFail = true;
        return Explain(exception);
    }

    /// <summary>True for a minute after a write has found no space. The health does not tell that: small writes still succeed.</summary>
    public bool IsShortOfSpace() => time.GetTimestamp() < Volatile.Read(ref fullUntil);

    /// <summary>Called after a successful write.</summary>
    public void Succeeded()
    {
        commitsFail = false;
        Set(StoreHealth.Ok, null);
    }

    /// <summary>
    /// Called after a successful read. It does not show whether writes succeed, because they also need space and the synchronous standby.
    /// </summary>
    public void Reached()
    {
        if (Health == StoreHealth.Unavailable && !commitsFail)
        {
            Set(StoreHealth.Ok, null);
        }
    }

    /// <summary>Whether an exception comes from the database, its connection, or the check of a connection.</summary>
    public static bool IsOfDatabase(Exception exception) =>
        exception is NpgsqlException or TimeoutException or StoreOpenException or IOException
        || (exception is InvalidOperationException { InnerException: NpgsqlException });

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync().ConfigureAwait(false);
        await viewSource.DisposeAsync().ConfigureAwait(false);
        PostgresLog.Closed(logger, Description);
    }

    private NpgsqlDataSource Build(NpgsqlConnectionStringBuilder connection)
    {
        var builder = new NpgsqlDataSourceBuilder(connection.ConnectionString);
        builder.UsePhysicalConnectionInitializer(
            connection => ExamineAsync(connection, async: false).GetAwaiter().GetResult(),
            connection => ExamineAsync(connection, async: true));
        return builder.Build();
    }

    // Synchronous for the committer, which has its own thread and must not need one of the pool. Asynchronous for all others, which must
    // not block a thread of the pool.
    private async Task ExamineAsync(NpgsqlConnection connection, bool async)
    {
        string commitLevel;
        using (var command = new NpgsqlCommand(SessionSettings + Examination, connection))
        using (var reader = async ? await command.ExecuteReaderAsync().ConfigureAwait(false) : command.ExecuteReader())
        {
            reader.Read();
            Require(!reader.GetBoolean(1), "is a standby in recovery: name the primary server");
            Require(reader.GetString(2) == "UTF8", $"has the encoding {reader.GetString(2)}, and UTF8 is needed");
            Require(reader.GetBoolean(3), "has no schema multidc: apply infra/postgres/apply.sh to it first");
            commitLevel = Durability.Accept(reader.GetString(0));
        }

        // Set in the session, so that a reload of the server's settings does not change it.
        using (var command = new NpgsqlCommand($"SET synchronous_commit = {commitLevel}", connection))
        {
            _ = async ? await command.ExecuteNonQueryAsync().ConfigureAwait(false) : command.ExecuteNonQuery();
        }

        if (!await TryReadAsync(connection, async).ConfigureAwait(false))
        {
            await CreateAsync(connection, async).ConfigureAwait(false);
            Require(
                await TryReadAsync(connection, async).ConfigureAwait(false),
                "holds the remains of a store, but not whose store it is: the table multidc.store is empty. If other datacenters have its "
                + "replicas, start with an empty database and let them be rebuilt from snapshots. Otherwise keep it, and see "
                + "docs/operate/disaster.md");
        }
    }

    private async Task<bool> TryReadAsync(NpgsqlConnection connection, bool async)
    {
        using var command = new NpgsqlCommand(Reading, connection);
        using var reader = async ? await command.ExecuteReaderAsync().ConfigureAwait(false) : command.ExecuteReader();
        Require(reader.Read(), "has a schema multidc without a version: apply infra/postgres/apply.sh to it");
        Require(
            reader.GetInt32(0) == SchemaVersion,
            $"has schema multidc of version {reader.GetInt32(0)}, and this program knows {SchemaVersion}: "
            + "apply its infra/postgres/apply.sh, or run the program that fits");
        if (reader.IsDBNull(1))
        {
            return false;
        }

        StoreIdentity stored;
        try
        {
            stored = StoreRecords.DecodeIdentity((byte[])reader[1]);
        }
        catch (CodecException exception)
        {
            throw new StoreOpenException($"{Description}: the identity of the store is corrupted: {exception.Message}", exception);
        }

        Require(stored.ClusterId == clusterId, $"holds a store of cluster '{stored.ClusterId}', not of '{clusterId}'");
        Require(
            reader.GetInt64(2) == reader.GetInt64(4) && reader.GetInt32(3) == reader.GetInt32(5),
            $"is not the server that store {stored.StoreId} was on "
            + $"(system identifier {reader.GetInt64(2)}, timeline {reader.GetInt32(3)}) "
            + $"but one of system identifier {reader.GetInt64(4)}, timeline {reader.GetInt32(5)}: "
            + "a restored backup or a promoted standby may have lost what replicas promised, so they must not vote. "
            + "If it is certain that nothing was lost, run SELECT multidc.nothing_was_lost()");
        Require(identity is null || identity == stored, $"holds store {stored.StoreId}, where store {identity?.StoreId} was");
        identity = stored;
        return true;
    }

    private async Task CreateAsync(NpgsqlConnection connection, bool async)
    {
        Require(identity is null, $"has forgotten store {identity?.StoreId}");
        var created = new StoreIdentity(clusterId, Guid.NewGuid());
        using var command = new NpgsqlCommand(
            "INSERT INTO multidc.store (identity, system_identifier, timeline) "
            + "SELECT $1, c.system_identifier, multidc.timeline() FROM pg_control_system() c "
            + "WHERE NOT EXISTS (SELECT FROM multidc.replica) AND NOT EXISTS (SELECT FROM multidc.record) ON CONFLICT DO NOTHING",
            connection);
        command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = StoreRecords.EncodeIdentity(created) });
        if ((async ? await command.ExecuteNonQueryAsync().ConfigureAwait(false) : command.ExecuteNonQuery()) == 1)
        {
            PostgresLog.Created(logger, created.StoreId, created.ClusterId, Description);
        }
    }

    private void Require(bool fit, string problem)
    {
        if (!fit)
        {
            throw new StoreOpenException($"{Description} {problem}");
        }
    }

    private void Set(StoreHealth now, Exception? cause)
    {
        var before = (StoreHealth)Interlocked.Exchange(ref health, (int)now);
        if (before == now)
        {
            return;
        }

        switch (before, now)
        {
            case (_, StoreHealth.Unavailable):
                PostgresLog.Unavailable(logger, cause!, Description);
                break;
            case (_, StoreHealth.ReadOnly):
                PostgresLog.Full(logger, cause!, Description);
                break;
            case (StoreHealth.ReadOnly, _):
                PostgresLog.SpaceReturned(logger, Description);
                break;
            default:
                PostgresLog.Available(logger, Description);
                break;
        }
    }
}
