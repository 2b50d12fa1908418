using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// The store of a datacenter in a PostgreSQL database that all its silos share. All silos see the same <see cref="Identity"/>, so a replica
/// can be activated on any of them. The latest opening fences all others in the database itself. The writes of all replicas of a silo share
/// their statements and flushes. While the database is unavailable, calls fail with <see cref="StoreUnavailableException"/>. LAYOUT.md in
/// this project describes every column.
/// </summary>
public sealed class PostgresReplicaStore : IReplicaStore
{
    /// <summary>The longest record value, in bytes.</summary>
    public const int MaxRecordValueBytes = 4096;

    private const int MaxRecordKeyBytes = 512;
    private const int MaxReplicaNameBytes = 256;

    private readonly PostgresReplicaStoreOptions options;
    private readonly PostgresDatabase database;
    private readonly StoreFailure failure;
    private readonly StoreMetrics metrics;
    private readonly Committer committer;
    private readonly RowReader reader;
    private readonly StateFlusher flusher;
    private readonly StateSweeper sweeper;
    private readonly LogSweeper logSweeper;
    private readonly ReplicaRecoveryReader recovery;
    private readonly ILogger logger;
    private int disposed;

    private PostgresReplicaStore(
        PostgresReplicaStoreOptions options,
        PostgresDatabase database,
        StoreFailure failure,
        TimeProvider time,
        IMeterFactory? meters,
        ILogger logger)
    {
        this.options = options;
        this.database = database;
        this.failure = failure;
        this.logger = logger;
        Identity = database.Identity;
        metrics = new StoreMetrics(meters);
        committer = new Committer(options, database, failure, metrics, time, logger);
        reader = new RowReader(database);
        flusher = new StateFlusher(options, database, failure, metrics, time);
        sweeper = new StateSweeper(database, logger);
        logSweeper = new LogSweeper(database, logger);
        recovery = new ReplicaRecoveryReader(database, sweeper, new(options.MaxRecoveredBytes), logger);
        metrics.Watch(() => committer.QueueDepth, () => Health);
        metrics.WatchViews(() => database.OldestViewAge.TotalSeconds);
    }

    /// <inheritdoc/>
    public StoreIdentity Identity { get; }

    /// <inheritdoc/>
    public StoreHealth Health => failure.HasFailed ? StoreHealth.Failed : database.Health;

    /// <summary>A silo cannot see the database's disk. So this is null, unless a write has found no space in the last minute.</summary>
    public long? SpareBytes => database.IsShortOfSpace() ? -1 : null;

    /// <summary>For tests that count the entries after a trim.</summary>
    internal Task SweepingLogs => logSweeper.Running;

    private bool IsDisposed => Volatile.Read(ref disposed) != 0;

    /// <summary>Connects to the database, and checks it. Its schema must exist already (infra/postgres).</summary>
    /// <param name="options">The options. They are validated here.</param>
    /// <param name="time">The clock for metrics. Null: that of the system.</param>
    /// <param name="meters">Creates the meter <c>MultiDc</c>. Null: the store creates its own.</param>
    /// <param name="logger">Gets events 2100 to 2199. Null: nothing is logged.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <exception cref="StoreOpenException">
    /// The database cannot be reached, does not flush, has no schema or an unknown one, belongs to another cluster, or is not the server on
    /// which the store was created. The message says which, and what to do. It contains no secrets.
    /// </exception>
    public static async Task<PostgresReplicaStore> OpenAsync(
        PostgresReplicaStoreOptions options,
        TimeProvider? time = null,
        IMeterFactory? meters = null,
        ILogger<PostgresReplicaStore>? logger = null,
        CancellationToken cancellationToken = default)
    {
        options.Validate();
        var log = (ILogger?)logger ?? NullLogger.Instance;
        var failure = new StoreFailure(PostgresDatabase.Describe(options.ConnectionString), log);
        var database = new PostgresDatabase(options, failure, time ?? TimeProvider.System, log);
        try
        {
            await database.OpenAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await database.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        var store = new PostgresReplicaStore(options, database, failure, time ?? TimeProvider.System, meters, log);
        await store.logSweeper.ResumeAsync().ConfigureAwait(false);
        return store;
    }

    /// <inheritdoc/>
    /// <exception cref="StoreUnavailableException">The database cannot be reached. The epoch may be raised anyway.</exception>
    public async ValueTask<IReplicaStorage?> OpenAsync(
        ReplicaName replica, ReplicaFounding? founding, CancellationToken cancellationToken = default)
    {
        RequireText(replica.Value, MaxReplicaNameBytes, nameof(replica));
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        var opening = await committer.SubmitAsync(new OpenReplicaCommand(replica, founding), cancellationToken).ConfigureAwait(false);
        if (opening is null)
        {
            return null;
        }

        var recovered = await recovery.ReadAsync(opening, cancellationToken).ConfigureAwait(false);
        var backlog = new PostgresBacklog(opening, database, committer, reader, logSweeper, logger);
        backlog.Sweep();
        try
        {
            if (backlog.SizeBytes > 0 && database.IsShortOfSpace())
            {
                // A pump stops at its first write without space, which may come before it shortens its backlog.
                await backlog.CompactAsync(recovered.Snapshot, null, cancellationToken).ConfigureAwait(false);
                PostgresLog.BacklogDropped(logger, replica);
            }
            else if (opening.RecoveredLog is { IsShortened: true })
            {
                await backlog.CompactAsync(recovered.Snapshot, backlog.Start, cancellationToken).ConfigureAwait(false);
            }
        }
        catch
        {
            opening.RecoveredLog?.Dispose();
            throw;
        }

        var state = new PostgresReplicaState(opening, options, database, failure, reader, flusher, sweeper, () => IsDisposed);
        return new PostgresReplicaStorage(opening, recovered, backlog, committer, flusher, reader, failure, logger, state);
    }

    /// <inheritdoc/>
    /// <exception cref="StoreUnavailableException">The database cannot be reached.</exception>
    public async ValueTask<IReadOnlyList<ReplicaName>> ListReplicasAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        try
        {
            return await database.RunAsync(
                async connection =>
                {
                    await using var command = new NpgsqlCommand("SELECT name FROM multidc.replica", connection);
                    await using var rows = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
                    var names = new List<ReplicaName>();
                    while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
                    {
                        names.Add(new(rows.GetString(0)));
                    }

                    return names;
                },
                cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception))
        {
            throw database.Explain(exception);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="StoreUnavailableException">The database cannot be reached.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> GetRecordAsync(string key, CancellationToken cancellationToken = default)
    {
        RequireText(key, MaxRecordKeyBytes, nameof(key));
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        byte[]? stored;
        try
        {
            stored = await database.RunAsync(
                async connection =>
                {
                    await using var command = new NpgsqlCommand("SELECT value FROM multidc.record WHERE key = $1", connection);
                    command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = key });
                    return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false) as byte[];
                },
                cancellationToken).ConfigureAwait(false);
            database.Reached();
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception))
        {
            throw database.Explain(exception);
        }

        try
        {
            return stored is null ? (ReadOnlyMemory<byte>?)null : StoreRecords.DecodeRecord(stored);
        }
        catch (CodecException exception)
        {
            throw new StoreCorruptedException(null, $"record/{key}", exception.Message, exception);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="StoreUnavailableException">The database cannot be reached. The record may be added anyway.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> AddRecordAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        RequireText(key, MaxRecordKeyBytes, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, MaxRecordValueBytes, nameof(value));
        return await committer.SubmitAsync(new AddRecordCommand(key, value.ToArray()), cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <exception cref="StoreUnavailableException">The database cannot be reached. The record may be written anyway.</exception>
    public async ValueTask PutRecordAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        RequireText(key, MaxRecordKeyBytes, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, MaxRecordValueBytes, nameof(value));
        await committer.SubmitAsync(new PutRecordCommand(key, value.ToArray()), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Answers the waiting writes, makes applied rows durable, and closes the connections. Views that are still open then throw
    /// <see cref="ObjectDisposedException"/>.
    /// </summary>
    public ValueTask DisposeAsync() => CloseAsync(isGraceful: true);

    /// <summary>Closes the store without a flush, like a crash of this process. For tests.</summary>
    internal ValueTask AbandonAsync() => CloseAsync(isGraceful: false);

    private async ValueTask CloseAsync(bool isGraceful)
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0)
        {
            return;
        }

        await committer.DisposeAsync().ConfigureAwait(false);
        if (isGraceful && !failure.HasFailed)
        {
            await flusher.FlushAllAsync().ConfigureAwait(false);
        }

        await reader.StopAsync().ConfigureAwait(false);
        await sweeper.StopAsync().ConfigureAwait(false);
        await logSweeper.StopAsync().ConfigureAwait(false);
        await database.DisposeAsync().ConfigureAwait(false);
        metrics.Dispose();
    }

    private static void RequireText(string value, int maxBytes, string parameter)
    {
        ArgumentException.ThrowIfNullOrEmpty(value, parameter);
        if (Encoding.UTF8.GetByteCount(value) > maxBytes || value.Contains('\0'))
        {
            throw new ArgumentException($"at most {maxBytes} bytes in UTF-8, none of them zero", parameter);
        }
    }
}
