using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// The embedded store of a silo: one RocksDB database in one data folder, used by one process. The writes of all replicas share their
/// syncs. LAYOUT.md in this project describes every byte on disk.
/// </summary>
public sealed class RocksDbReplicaStore : IReplicaStore, IWriterCommits
{
    /// <summary>The longest record value, in bytes.</summary>
    public const int MaxRecordValueBytes = 4096;

    private const int MaxRecordKeyBytes = 512;
    private const int MaxReplicaNameBytes = 256;

    private readonly RocksDbReplicaStoreOptions options;
    private readonly StoreDatabase database;
    private readonly FolderLock folderLock;
    private readonly StoreFailure failure;
    private readonly FreeSpace space;
    private readonly StoreMetrics metrics;
    private readonly Committer committer;
    private readonly AppliedRowsBudget appliedRows;
    private readonly StateFlusher flusher;
    private readonly LogReclaimer reclaimer;
    private readonly RowReclaimer rowReclaimer;
    private readonly FilePurge purge;
    private readonly RocksDbStateWriter stateWriter;
    private readonly AppliedRowsWriter rowsWriter;
    private readonly DiskReaders readers;
    private readonly WritePressure pressure;
    private readonly ReplicaRecoveryReader recoveryReader;
    private readonly ITimer spaceTimer;
    private readonly ILogger logger;
    private int disposed;

    private RocksDbReplicaStore(
        RocksDbReplicaStoreOptions options,
        OpenedFolder folder,
        StoreFailure failure,
        FreeSpace space,
        TimeProvider time,
        IMeterFactory? meters,
        ILogger logger)
    {
        this.options = options;
        this.logger = logger;
        Identity = folder.Identity;
        database = folder.Database;
        folderLock = folder.Lock;
        this.failure = failure;
        this.space = space;
        metrics = new StoreMetrics(meters);
        pressure = new WritePressure(database);
        metrics.WatchPressure(() => MeasureLoad().Pressure, pressure.CountStalls);
        appliedRows = new AppliedRowsBudget(options.MaxAppliedBytes);
        stateWriter = new RocksDbStateWriter(database, failure, space, logger);
        rowsWriter = new AppliedRowsWriter(options, stateWriter, failure);
        readers = new DiskReaders(metrics, options.BeforeDiskRead);
        flusher = new StateFlusher(options, database, stateWriter, failure, space, metrics, time);
        reclaimer = new LogReclaimer(options, database, flusher, failure, space, time, logger);
        rowReclaimer = new RowReclaimer(options, database, flusher, failure, space, time, logger);
        purge = new FilePurge(options, database, flusher, failure, space, time);
        committer = new Committer(options, database, new ReplicaTable(folder.NextSlot), failure, space, reclaimer, metrics, time, logger);
        space.WatchDatabase(stateWriter.TakesWrites, () => database.TableBytesOf(database.State) + database.TableBytesOf(database.Log));
        recoveryReader = new ReplicaRecoveryReader(database, stateWriter, new(options.MaxRecoveredBytes), logger);
        metrics.WatchMemory(database.MemoryBytes);
        metrics.Watch(
            () => committer.QueueDepth + committer.Unsynced,
            () => Health,
            () => appliedRows.HeldBytes,
            () => appliedRows.HandedOverBytes,
            () => space.Measured);
        metrics.WatchFetched(() => appliedRows.Fetched.HeldBytes);
        metrics.WatchReads(() => readers.Waiting);
        metrics.WatchReserve(() => space.ReserveBytes);
        space.Measure();
        spaceTimer = time.CreateTimer(_ => LookAtDisk(), null, options.FreeSpaceInterval, options.FreeSpaceInterval);
    }

    /// <inheritdoc/>
    public StoreIdentity Identity { get; }

    /// <inheritdoc/>
    public StoreHealth Health =>
        failure.HasFailed ? StoreHealth.Failed : space.IsFull ? StoreHealth.ReadOnly : StoreHealth.Ok;

    /// <summary>The disk of the store's folder, as last measured. It never waits. Null if the disk does not answer.</summary>
    public (long FreeBytes, long TotalBytes)? Disk => space.Measured;

    /// <inheritdoc/>
    public long? SpareBytes => space.Measured?.Free - space.ResumeBytes;

    /// <inheritdoc/>
    public Func<bool> CommitsHere
    {
        get => committer.CommitsHere;
        set => committer.CommitsHere = value;
    }

    /// <inheritdoc/>
    public bool CommitWaiting() => committer.CommitWaiting();

    /// <inheritdoc/>
    /// <remarks>A full or failed store reports none, because it refuses writes with its own reason.</remarks>
    public StoreLoad MeasureLoad() => Health == StoreHealth.Ok ? pressure.Measure() : StoreLoad.None;

    /// <summary>For tests that read or damage what is on disk.</summary>
    internal StoreDatabase Database => database;

    /// <summary>For tests of views and of the queues of reads.</summary>
    internal DiskReaders Readers => readers;

    /// <summary>For tests of the rows in memory.</summary>
    internal AppliedRowsBudget AppliedRows => appliedRows;

    /// <summary>For tests that wait until a call is queued.</summary>
    internal int QueuedWrites => committer.QueueDepth;

    /// <summary>How many writes are not durable yet, though RocksDB has them. For tests.</summary>
    internal int UnsyncedWrites => committer.Unsynced;

    /// <summary>For tests in which only writers commit.</summary>
    internal bool CommitterSleeps => committer.Sleeps;

    /// <summary>For tests that measure the folder after a compaction.</summary>
    internal Task Reclaiming => Task.WhenAll(reclaimer.Running, rowReclaimer.Running);

    /// <summary>Opens the store in the data folder, or creates it. Reads the folder on a thread of the pool.</summary>
    /// <param name="options">The options. They are validated here.</param>
    /// <param name="time">The clock. Null: that of the system.</param>
    /// <param name="meters">Creates the meter <c>MultiDc</c>. Null: the store creates its own.</param>
    /// <param name="logger">Gets events 2000 to 2099. Null: nothing is logged.</param>
    /// <param name="cancellationToken">Cancels the call, unless the store has begun to open the folder.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <exception cref="StoreOpenException">
    /// The folder is unusable, in use or damaged, or belongs to another cluster or a newer program. The message says which, and what to do.
    /// </exception>
    public static async Task<RocksDbReplicaStore> OpenAsync(
        RocksDbReplicaStoreOptions options,
        TimeProvider? time = null,
        IMeterFactory? meters = null,
        ILogger<RocksDbReplicaStore>? logger = null,
        CancellationToken cancellationToken = default)
    {
        options.Validate();
        var log = (ILogger?)logger ?? NullLogger.Instance;
        var failure = new StoreFailure(options.Folder, log);
        var clock = time ?? TimeProvider.System;
        var space = new FreeSpace(options, clock, log);
        var folder = await Task.Run(() => StoreFolder.Open(options, Note, log), cancellationToken).ConfigureAwait(false);
        var store = new RocksDbReplicaStore(options, folder, failure, space, clock, meters, log);
        try
        {
            await BacklogLoader.LoadAsync(store.database, store.committer, options.Folder, log).ConfigureAwait(false);
            store.reclaimer.NoteStart();
            return store;
        }
        catch
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        void Note(RocksDbException exception)
        {
            if (FreeSpace.IsNoSpace(exception))
            {
                space.NoteDatabaseFull();
            }
            else
            {
                failure.Fail(exception);
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<IReplicaStorage?> OpenAsync(
        ReplicaName replica, ReplicaFounding? founding, CancellationToken cancellationToken = default)
    {
        RequireLength(replica.Value, MaxReplicaNameBytes, nameof(replica));
        var open = new OpenReplicaCommand(replica, founding, appliedRows);
        var opening = await committer.SubmitAsync(open, cancellationToken).ConfigureAwait(false);
        if (opening is null)
        {
            return null;
        }

        // An earlier opening in this process may have applied rows that are not durable. This one can see them, so they must be durable.
        if (flusher.HasUnflushed(opening.Slot.Number))
        {
            await flusher.FlushAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        var recovered = Recover(opening);
        var backlog = new RocksDbBacklog(opening, database, committer, readers, logger);
        if (opening.RecoveredLog is { IsShortened: true })
        {
            await backlog.CompactAsync(recovered.Snapshot, backlog.Start, cancellationToken).ConfigureAwait(false);
        }

        var state = new RocksDbReplicaState(opening, database, stateWriter, rowsWriter, flusher, rowReclaimer, failure, readers, metrics);
        return new RocksDbReplicaStorage(opening, recovered, backlog, committer, flusher, failure, state);
    }

    /// <inheritdoc/>
    public async ValueTask EraseAsync(ReplicaName replica, CancellationToken cancellationToken = default)
    {
        RequireLength(replica.Value, MaxReplicaNameBytes, nameof(replica));
        var open = new OpenReplicaCommand(replica, null, appliedRows);
        var opening = await committer.SubmitAsync(open, cancellationToken).ConfigureAwait(false);
        if (opening is null)
        {
            return;
        }

        var recovered = Recover(opening);
        opening.RecoveredLog?.Dispose();
        var erased = await committer.SubmitAsync(new EraseReplicaCommand(opening, recovered), cancellationToken).ConfigureAwait(false);
        await committer.SubmitAsync(new CloseReplicaCommand(opening), cancellationToken).ConfigureAwait(false);
        stateWriter.DropGenerations(opening.Slot.Number, 0, erased);

        // After a crash the rows could be back. Only an opening would drop them, but nobody opens an erased replica.
        await flusher.FlushAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        reclaimer.NoteErased(opening.Slot.Number);
    }

    /// <inheritdoc/>
    public Task PurgeLogsAsync(CancellationToken cancellationToken = default) => purge.PurgeLogsAsync(cancellationToken);

    /// <inheritdoc/>
    public Task PurgeAsync(CancellationToken cancellationToken = default) => purge.PurgeAsync(cancellationToken);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<ReplicaName>> ListReplicasAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var names = new List<ReplicaName>();
        var snapshot = database.TakeSnapshot();
        try
        {
            database.Read(database.Hard, StoreKeys.FirstName, StoreKeys.AfterNames, snapshot, (key, _) =>
            {
                if (StoreKeys.ReplicaOfName(key) is { } name)
                {
                    names.Add(name);
                }

                return true;
            });
        }
        finally
        {
            database.Release(snapshot);
        }

        return ValueTask.FromResult<IReadOnlyList<ReplicaName>>(names);
    }

    /// <inheritdoc/>
    public ValueTask<ReadOnlyMemory<byte>?> GetRecordAsync(string key, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        RequireLength(key, MaxRecordKeyBytes, nameof(key));
        var value = committer.ReadRecord(key);
        return ValueTask.FromResult(value is null ? (ReadOnlyMemory<byte>?)null : value);
    }

    /// <inheritdoc/>
    public async ValueTask<ReadOnlyMemory<byte>> AddRecordAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        RequireLength(key, MaxRecordKeyBytes, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, MaxRecordValueBytes, nameof(value));
        return await committer.SubmitAsync(new AddRecordCommand(key, value.ToArray()), cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask PutRecordAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        RequireLength(key, MaxRecordKeyBytes, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, MaxRecordValueBytes, nameof(value));
        await committer.SubmitAsync(new PutRecordCommand(key, value.ToArray()), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Answers the waiting writes, makes applied rows durable, and closes the folder. Views that are still open then throw
    /// <see cref="ObjectDisposedException"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0)
        {
            return;
        }

        await spaceTimer.DisposeAsync().ConfigureAwait(false);
        await rowReclaimer.DisposeAsync().ConfigureAwait(false);
        await committer.StopAsync().ConfigureAwait(false);
        rowsWriter.Stop();
        try
        {
            if (!failure.HasFailed)
            {
                await flusher.FlushAsync().ConfigureAwait(false);
                EmptyWriteAheadLog();
            }
        }
        catch (Exception exception) when (exception is StoreFailedException or StoreFullException)
        {
            // It is logged already. The next process applies the rows again from the log.
        }

        await database.CloseAsync().ConfigureAwait(false);
        readers.Stop();
        folderLock.Dispose();
        metrics.Dispose();
        StoreLog.Closed(logger, options.Folder);
    }

    // The next start would replay it twice: to examine the folder, and to open it. For a small one, two more flushes cost more.
    private void EmptyWriteAheadLog()
    {
        const long smallBytes = 8 * 1024 * 1024;
        try
        {
            if (database.LoggedBytes > smallBytes && !space.Look() && !failure.HasFailed)
            {
                database.FlushLogs();
            }
        }
        catch (RocksDbException exception)
        {
            StoreLog.LogNotEmptied(logger, options.Folder, exception.Message);
        }
    }

    private void LookAtDisk()
    {
        space.LookAndMeasure();
        reclaimer.Look();
    }

    private RaftRecovery Recover(ReplicaOpening opening)
    {
        try
        {
            return recoveryReader.Read(opening);
        }
        catch (StoreCorruptedException exception)
        {
            StoreLog.Corrupted(logger, exception);
            throw;
        }
    }

    private static void RequireLength(string value, int maxBytes, string parameter)
    {
        ArgumentException.ThrowIfNullOrEmpty(value, parameter);
        if (Encoding.UTF8.GetByteCount(value) > maxBytes)
        {
            throw new ArgumentException($"at most {maxBytes} bytes in UTF-8", parameter);
        }
    }
}
