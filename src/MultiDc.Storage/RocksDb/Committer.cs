using Microsoft.Extensions.Logging;

namespace MultiDc.Storage;

/// <summary>
/// The only class that writes <c>log</c> and <c>hard</c>. It turns the waiting commands of all replicas into one batch, which
/// <see cref="LogSyncer"/> makes durable. So all shards share their syncs. One thread at a time does this: either the committer's own,
/// which busy grains cannot keep from the disk, or that of a writer that has nothing else to do (<see cref="IWriterCommits"/>). After the
/// first failed batch there is no other.
/// </summary>
internal sealed class Committer
{
    private readonly RocksDbReplicaStoreOptions options;
    private readonly StoreDatabase database;
    private readonly ReplicaTable replicas;
    private readonly StoreFailure failure;
    private readonly FreeSpace space;
    private readonly LogSyncer syncer;
    private readonly StoreMetrics metrics;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly CommandQueue<CommitBatch> queue;
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<StoreCommand<CommitBatch>> waiting = [];

    // The thread that holds this lock commits. When it has released the lock, it checks again for commands that came meanwhile.
    private readonly object commitGate = new();
    private readonly object wakeGate = new();

    // While a batch with records is being synced: the stored bytes that those records had before it.
    private volatile Dictionary<string, byte[]?>? durableRecords;
    private bool isAwake;
    private bool sleeps;

    public Committer(
        RocksDbReplicaStoreOptions options,
        StoreDatabase database,
        ReplicaTable replicas,
        StoreFailure failure,
        FreeSpace space,
        LogReclaimer reclaimer,
        StoreMetrics metrics,
        TimeProvider time,
        ILogger logger)
    {
        this.options = options;
        this.database = database;
        this.replicas = replicas;
        this.failure = failure;
        this.space = space;
        syncer = new LogSyncer(options, database, failure, reclaimer, metrics, time);
        this.metrics = metrics;
        this.time = time;
        this.logger = logger;
        queue = new(options.MaxQueuedWrites, options.MaxBatchBytes, failure, nameof(RocksDbReplicaStore));
        new Thread(Run) { IsBackground = true, Name = "multidc-store-commit" }.UnsafeStart();
    }

    /// <inheritdoc cref="IWriterCommits.CommitsHere"/>
    public Func<bool> CommitsHere { get; set; } = static () => false;

    /// <summary>How many commands wait to be written.</summary>
    public int QueueDepth => queue.Count;

    /// <summary>Whether the committer's own thread sleeps.</summary>
    public bool Sleeps
    {
        get
        {
            lock (wakeGate)
            {
                return sleeps && !isAwake;
            }
        }
    }

    /// <summary>How many commands are written, but not durable yet.</summary>
    public int Unsynced => syncer.Unsynced;

    /// <inheritdoc cref="CommandQueue{TBatch}.SubmitAsync"/>
    public Task<T> SubmitAsync<T>(StoreCommand<CommitBatch, T> command, CancellationToken cancellationToken)
    {
        var answer = queue.SubmitAsync(command, cancellationToken);
        if (!CommitsHere())
        {
            Wake();
        }

        return answer;
    }

    /// <inheritdoc cref="IWriterCommits.CommitWaiting"/>
    public bool CommitWaiting()
    {
        if (queue.Count == 0 || !Monitor.TryEnter(commitGate))
        {
            return false;
        }

        try
        {
            CommitBatch(syncHere: true);
            return true;
        }
        finally
        {
            Monitor.Exit(commitGate);
        }
    }

    /// <summary>The durable value of a record. Null if there is none.</summary>
    public byte[]? ReadRecord(string key)
    {
        // In this order, because the database may get a newer value at any moment.
        var stored = ReadStoredRecord(key);
        if (durableRecords is { } durable && durable.TryGetValue(key, out var former))
        {
            stored = former;
        }

        return stored is null ? null : HardRecords.Decode(database.Hard, StoreKeys.Record(key), null, stored, StoreRecords.DecodeRecord);
    }

    /// <summary>Takes no more commands, answers those that wait, and ends the thread.</summary>
    public Task StopAsync()
    {
        queue.End();
        Wake();
        return ended.Task;
    }

    private void Run()
    {
        do
        {
            Sleep();
            while (queue.Count > 0)
            {
                lock (commitGate)
                {
                    CommitBatch(syncHere: false);
                }
            }
        }
        while (!queue.HasEnded);
        lock (commitGate)
        {
            syncer.Stop();
        }

        ended.SetResult();
    }

    private void Wake()
    {
        lock (wakeGate)
        {
            isAwake = true;
            Monitor.Pulse(wakeGate);
        }
    }

    private void Sleep()
    {
        lock (wakeGate)
        {
            while (!isAwake)
            {
                sleeps = true;
                Monitor.Wait(wakeGate);
            }

            (isAwake, sleeps) = (false, false);
        }
    }

    private void CommitBatch(bool syncHere)
    {
        syncer.LetGather(queue.Count);
        queue.TakeBatch(waiting);
        if (waiting.Count == 0)
        {
            // Another thread has committed them.
            return;
        }

        if (failure.HasFailed)
        {
            FailWaiting(failure.Exception());
        }
        else
        {
            Commit(syncHere);
        }

        waiting.Clear();
    }

    private void Commit(bool syncHere)
    {
        long compactedBytes;
        bool isSynced;
        try
        {
            using var batch = new CommitBatch(database, replicas, space.Look() ? space.Exception() : null);
            foreach (var command in waiting)
            {
                Stage(command, batch);
            }

            isSynced = Write(batch);
            compactedBytes = batch.CompactedBytes;
            replicas.ForgetClosed();
        }
        catch (Exception exception)
        {
            // Nobody knows what the batch has left on disk and in memory. So it must not be acknowledged, whatever the exception.
            FailWaiting(failure.Fail(exception));
            return;
        }

        if (isSynced)
        {
            syncer.Answer(waiting, compactedBytes);
        }
        else if ((syncHere || queue.Count == 0) && syncer.IsIdle)
        {
            syncer.SyncHere(waiting, compactedBytes);
        }
        else
        {
            syncer.HandOver(waiting, compactedBytes);
        }
    }

    /// <summary>
    /// Gives the batch to the database. Returns true if it can be answered now: everything written so far is durable, and everything
    /// earlier is answered.
    /// </summary>
    private bool Write(CommitBatch batch)
    {
        if (batch.IsEmpty)
        {
            return syncer.IsIdle;
        }

        options.BeforeCommit?.Invoke(waiting.Count);
        if (batch.Records.Count == 0)
        {
            batch.Write();
            return false;
        }

        // If one of two concurrent syncs fails, the other one may succeed although pages of both are lost. So this sync waits for the
        // current one, and does not happen if that has failed.
        syncer.WaitUntilIdle();
        failure.ThrowIfFailed();

        // A synced write would hide the records too, but every thread that applies rows would wait for the disk with it.
        durableRecords = batch.Records.Keys.ToDictionary(static key => key, ReadStoredRecord);
        batch.Write();
        var started = time.GetTimestamp();
        options.DuringFlush?.Invoke();
        database.SyncLog();
        failure.ThrowIfFailed();
        durableRecords = null;
        metrics.Committed(waiting.Count, time.GetElapsedTime(started));
        return true;
    }

    private byte[]? ReadStoredRecord(string key) => HardRecords.Get(database, database.Hard, StoreKeys.Record(key), null);

    private void Stage(StoreCommand<CommitBatch> command, CommitBatch batch)
    {
        try
        {
            if (command.NeedsSpace && batch.Full is { } full)
            {
                throw full;
            }

            command.Stage(batch);
        }
        catch (StoreFullException exception)
        {
            metrics.RefusedFull();
            command.Refusal = exception;
        }
        catch (FencedException exception)
        {
            metrics.Fenced();
            StoreLog.Fenced(logger, exception);
            command.Refusal = exception;
        }
        catch (Exception exception) when (exception is LogGapException or RaftInvariantException or ObjectDisposedException)
        {
            command.Refusal = exception;
        }
        catch (StoreCorruptedException exception)
        {
            StoreLog.Corrupted(logger, exception);
            command.Refusal = exception;
        }
    }

    /// <summary>Fails the waiting commands, when all earlier ones are answered.</summary>
    private void FailWaiting(StoreFailedException exception)
    {
        syncer.WaitUntilIdle();
        foreach (var command in waiting)
        {
            command.Fail(exception);
        }
    }
}
