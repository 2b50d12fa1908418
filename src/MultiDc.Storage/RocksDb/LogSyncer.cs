namespace MultiDc.Storage;

/// <summary>
/// Makes written batches durable, and answers their commands. Syncs run on a thread of their own. The <see cref="Committer"/> writes
/// further batches meanwhile, and the next sync makes all of them durable. After the first failed sync there is no other: the kernel drops
/// pages that it could not write, and would report success for them the next time.
/// </summary>
internal sealed class LogSyncer
{
    /// <summary>
    /// The committer waits for a larger batch only while a sync of at least this many commands runs. With fewer commands, RocksDB has time
    /// for small batches.
    /// </summary>
    private const int GatherFrom = 16;

    private readonly RocksDbReplicaStoreOptions options;
    private readonly StoreDatabase database;
    private readonly StoreFailure failure;
    private readonly LogReclaimer reclaimer;
    private readonly StoreMetrics metrics;
    private readonly TimeProvider time;
    private readonly Thread thread;
    private readonly object gate = new();
    private Written next = new([]);
    private Written syncing = new([]);
    private long syncs;
    private bool isSyncing;
    private bool isStopping;

    public LogSyncer(
        RocksDbReplicaStoreOptions options,
        StoreDatabase database,
        StoreFailure failure,
        LogReclaimer reclaimer,
        StoreMetrics metrics,
        TimeProvider time)
    {
        this.options = options;
        this.database = database;
        this.failure = failure;
        this.reclaimer = reclaimer;
        this.metrics = metrics;
        this.time = time;
        thread = new Thread(Run) { IsBackground = true, Name = "multidc-store-sync" };
        thread.UnsafeStart();
    }

    /// <summary>Whether nothing waits for a sync. Only the committer can change this to false.</summary>
    public bool IsIdle
    {
        get
        {
            lock (gate)
            {
                return !isSyncing && next.Commands.Count == 0;
            }
        }
    }

    /// <summary>How many commands are written, but not durable yet.</summary>
    public int Unsynced
    {
        get
        {
            lock (gate)
            {
                return next.Commands.Count + syncing.Commands.Count;
            }
        }
    }

    /// <summary>
    /// If a sync of many commands runs, and few commands wait, returns only when the sync has ended. So the next batch is larger. RocksDB
    /// takes one write at a time, and the threads that apply rows need it too.
    /// </summary>
    public void LetGather(int waiting)
    {
        lock (gate)
        {
            var current = syncs;
            while (isSyncing && syncs == current && syncing.Commands.Count >= GatherFrom && waiting < syncing.Commands.Count / 2)
            {
                Monitor.Wait(gate);
            }
        }
    }

    /// <summary>Queues written commands for the next sync. Blocks while too many are queued.</summary>
    public void HandOver(List<StoreCommand<CommitBatch>> commands, long compactedBytes)
    {
        lock (gate)
        {
            while (next.Commands.Count >= options.MaxQueuedWrites)
            {
                Monitor.Wait(gate);
            }

            next.Commands.AddRange(commands);
            next.CompactedBytes += compactedBytes;
            Monitor.PulseAll(gate);
        }
    }

    /// <summary>
    /// Syncs and answers written commands on the caller's thread. This saves a single writer two changes of threads. Requires
    /// <see cref="IsIdle"/>.
    /// </summary>
    public void SyncHere(List<StoreCommand<CommitBatch>> commands, long compactedBytes) =>
        SyncAndAnswer(new(commands) { CompactedBytes = compactedBytes });

    /// <summary>Returns when all queued commands are answered.</summary>
    public void WaitUntilIdle()
    {
        lock (gate)
        {
            while (isSyncing || next.Commands.Count > 0)
            {
                Monitor.Wait(gate);
            }
        }
    }

    /// <summary>Answers durable commands.</summary>
    public void Answer(List<StoreCommand<CommitBatch>> commands, long compactedBytes)
    {
        reclaimer.NoteCompacted(compactedBytes);
        foreach (var command in commands)
        {
            try
            {
                command.Answer();
            }
            catch (Exception exception)
            {
                command.Fail(failure.Fail(exception));
            }
        }
    }

    /// <summary>Answers the queued commands, and ends the thread.</summary>
    public void Stop()
    {
        lock (gate)
        {
            isStopping = true;
            Monitor.PulseAll(gate);
        }

        thread.Join();
    }

    private void Run()
    {
        while (Take())
        {
            SyncAndAnswer(syncing);
            lock (gate)
            {
                syncing.Clear();
                isSyncing = false;
                Monitor.PulseAll(gate);
            }
        }
    }

    private bool Take()
    {
        lock (gate)
        {
            while (next.Commands.Count == 0)
            {
                if (isStopping)
                {
                    return false;
                }

                Monitor.Wait(gate);
            }

            (next, syncing) = (syncing, next);
            syncs++;
            isSyncing = true;
            Monitor.PulseAll(gate);
            return true;
        }
    }

    private void SyncAndAnswer(Written written)
    {
        try
        {
            failure.ThrowIfFailed();
            options.BeforeSync?.Invoke();
            var started = time.GetTimestamp();
            options.DuringFlush?.Invoke();
            database.SyncLog();

            // RocksDB also syncs closed write-ahead logs by itself. If that has failed, this sync may have had nothing left to do.
            failure.ThrowIfFailed();
            metrics.Committed(written.Commands.Count, time.GetElapsedTime(started));
        }
        catch (Exception exception)
        {
            // Nobody knows what is on disk. So nothing must be acknowledged, whatever the exception.
            var failed = exception as StoreFailedException ?? failure.Fail(exception);
            foreach (var command in written.Commands)
            {
                command.Fail(failed);
            }

            return;
        }

        Answer(written.Commands, written.CompactedBytes);
    }

    /// <summary>Written commands, in the order of the calls.</summary>
    private sealed class Written(List<StoreCommand<CommitBatch>> commands)
    {
        public List<StoreCommand<CommitBatch>> Commands { get; } = commands;

        public long CompactedBytes { get; set; }

        public void Clear()
        {
            Commands.Clear();
            CompactedBytes = 0;
        }
    }
}
