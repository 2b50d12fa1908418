namespace MultiDc.Storage;

/// <summary>
/// The threads that read rows from files. So the threads of callers never wait for the disk, and the disk gets several reads at once. The
/// threads begin with the first read.
/// <para>
/// A caller that awaits a result goes on in its own context, without the thread pool, which busy grains may block.
/// </para>
/// </summary>
/// <param name="metrics">Counts the reads.</param>
/// <param name="beforeRead">Called on a reader's thread before each job. For tests.</param>
internal sealed class DiskReaders(StoreMetrics metrics, Action? beforeRead)
{
    /// <summary>The length at which a queue takes nothing more.</summary>
    public const int MaxWaitingJobs = 1024;

    /// <summary>How many rows one job reads ahead. To wake a thread costs about as much as a read from the page cache.</summary>
    public const int RowsOfJob = 8;

    private static readonly int ThreadCount = Math.Clamp(2 * Environment.ProcessorCount, 8, 32);

    private readonly object gate = new();
    private readonly Queue<Action> awaited = new();
    private readonly Queue<Action> ahead = new();
    private readonly List<Thread> threads = [];
    private bool isStopping;

    /// <summary>The number of jobs that no thread has taken yet.</summary>
    public int Waiting
    {
        get
        {
            lock (gate)
            {
                return awaited.Count + ahead.Count;
            }
        }
    }

    /// <summary>Reads before everything that is only read ahead. If too many such reads wait, it reads on the caller's thread.</summary>
    public Task<T> ReadAsync<T>(Func<T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var isQueued = TryQueue(awaited, [Read]);
        metrics.ReadFromDisk(1, isQueued ? "awaited" : "by_caller");
        if (!isQueued)
        {
            Read();
        }

        return result.Task;

        void Read()
        {
            try
            {
                result.SetResult(read());
            }
            catch (Exception exception)
            {
                result.SetException(exception);
            }
        }
    }

    /// <summary>Reads rows on several threads, only for RocksDB's cache. Does nothing if too many such reads wait. Never fails.</summary>
    /// <param name="keys">The rows; at least one.</param>
    /// <param name="maxBytes">No further row is begun when so much was read.</param>
    /// <param name="read">Reads a row, and returns its size.</param>
    public Task ReadAheadAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes, Func<ReadOnlyMemory<byte>, int> read)
    {
        var bytes = 0L;
        return RunAheadAsync([.. keys.Chunk(RowsOfJob)], part =>
        {
            for (var i = 0; i < part.Length && Interlocked.Read(ref bytes) < maxBytes; i++)
            {
                Interlocked.Add(ref bytes, read(part[i]));
            }
        });
    }

    /// <summary>Reads each of one or more parts in a job of its own. Does nothing if too many such jobs wait. Never fails.</summary>
    public Task RunAheadAsync<TRow>(TRow[][] parts, Action<TRow[]> read)
    {
        // Not Task.WhenAll, which would need the thread pool to end.
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var openParts = parts.Length;
        var isQueued = TryQueue(ahead, Array.ConvertAll(parts, part => (Action)(() => Read(part))));
        metrics.ReadFromDisk(parts.Sum(static part => part.Length), isQueued ? "ahead" : "not_ahead");
        return isQueued ? done.Task : Task.CompletedTask;

        void Read(TRow[] part)
        {
            try
            {
                read(part);
            }
            catch (Exception)
            {
                // Whoever needs the row reads it again, and gets the exception.
            }

            if (Interlocked.Decrement(ref openParts) == 0)
            {
                done.SetResult();
            }
        }
    }

    /// <summary>Ends the threads when they have done the waiting jobs.</summary>
    public void Stop()
    {
        lock (gate)
        {
            isStopping = true;
            Monitor.PulseAll(gate);
        }

        threads.ForEach(static thread => thread.Join());
    }

    private bool TryQueue(Queue<Action> queue, ReadOnlySpan<Action> jobs)
    {
        lock (gate)
        {
            if (isStopping || queue.Count >= MaxWaitingJobs)
            {
                return false;
            }

            while (threads.Count < ThreadCount)
            {
                var thread = new Thread(Run) { IsBackground = true, Name = "multidc-store-read" };
                thread.UnsafeStart();
                threads.Add(thread);
            }

            foreach (var job in jobs)
            {
                queue.Enqueue(job);
            }

            Monitor.Pulse(gate);
            return true;
        }
    }

    private void Run()
    {
        while (Take() is { } job)
        {
            beforeRead?.Invoke();
            job();
        }
    }

    private Action? Take()
    {
        lock (gate)
        {
            Action? job;
            while (!awaited.TryDequeue(out job) && !ahead.TryDequeue(out job) && !isStopping)
            {
                Monitor.Wait(gate);
            }

            // Each thread wakes the next, so that the caller pays for one only.
            if (awaited.Count + ahead.Count > 0)
            {
                Monitor.Pulse(gate);
            }

            return job;
        }
    }
}
