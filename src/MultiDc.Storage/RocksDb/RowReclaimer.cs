using Microsoft.Extensions.Logging;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Frees the disk space of deleted rows. RocksDB merges its files only when more is written, and a deletion writes next to nothing. So when
/// a quarter of the rows is deleted, this class merges all files of rows. That rewrites at most three bytes for each byte that it frees.
/// It merges piece by piece, so that it needs little free space, and RocksDB's own merges get their turn.
/// </summary>
internal sealed class RowReclaimer : IAsyncDisposable
{
    // The size of a piece, as a multiple of ReclaimRowBytes.
    private const int PieceFactor = 16;

    private readonly RocksDbReplicaStoreOptions options;
    private readonly StoreDatabase database;
    private readonly StateFlusher flusher;
    private readonly StoreFailure failure;
    private readonly FreeSpace space;
    private readonly ILogger logger;
    private readonly ITimer timer;
    private readonly Lock gate = new();

    // What is left of the current pass over all rows, and what was deleted before it.
    private readonly Queue<(byte[]? First, byte[]? Last)> pieces = new();
    private long freed;
    private long freedBytes;
    private volatile Task running = Task.CompletedTask;

    public RowReclaimer(
        RocksDbReplicaStoreOptions options, StoreDatabase database, StateFlusher flusher, StoreFailure failure, FreeSpace space,
        TimeProvider time, ILogger logger)
    {
        (this.options, this.database, this.flusher) = (options, database, flusher);
        (this.failure, this.space, this.logger) = (failure, space, logger);
        timer = time.CreateTimer(_ => Look(), null, options.ReclaimRowsInterval, options.ReclaimRowsInterval);
    }

    /// <summary>Completes when the current run has ended. For tests.</summary>
    public Task Running => running;

    /// <summary>Called when a batch was applied.</summary>
    public void NoteFreed(long bytes)
    {
        if (bytes > 0)
        {
            Interlocked.Add(ref freedBytes, bytes);
        }
    }

    /// <summary>Begins no further run. Closing the database cancels the current one.</summary>
    public ValueTask DisposeAsync() => timer.DisposeAsync();

    private void Look()
    {
        lock (gate)
        {
            if (running.IsCompleted && Interlocked.Read(ref freedBytes) >= options.ReclaimRowBytes)
            {
                // On a thread of its own, not that of LogReclaimer: with many rows this takes long, and the logs cannot wait.
                running = Task.Factory.StartNew(Reclaim, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            }
        }
    }

    /// <summary>Divides all keys into ranges that end with a file. The files are in the order of their last keys.</summary>
    internal static IEnumerable<(byte[]? First, byte[]? Last)> Divide(IEnumerable<(byte[] LastKey, long Bytes)> files, long pieceBytes)
    {
        byte[]? first = null;
        var bytes = 0L;
        foreach (var file in files)
        {
            bytes += file.Bytes;
            if (bytes >= pieceBytes && file.LastKey.AsSpan().SequenceCompareTo(first) >= 0)
            {
                yield return (first, file.LastKey);
                first = [.. file.LastKey, 0];
                bytes = 0;
            }
        }

        yield return (first, null);
    }

    /// <summary>The ranges in which all rows are merged, one after the other.</summary>
    internal static IEnumerable<(byte[]? First, byte[]? Last)> PiecesOf(StoreDatabase database, RocksDbReplicaStoreOptions options)
    {
        var files = database.ListFiles(database.State).Select(static file => (file.LastKey, file.Bytes));
        return Divide(files, PieceFactor * options.ReclaimRowBytes);
    }

    private bool TryBeginPass()
    {
        freed = Interlocked.Read(ref freedBytes);
        if (freed < database.StateFileBytes() / 4)
        {
            return false;
        }

        flusher.FlushAsync().GetAwaiter().GetResult();
        foreach (var piece in PiecesOf(database, options))
        {
            pieces.Enqueue(piece);
        }

        return true;
    }

    // While writers are slowed, each run merges one piece only.
    private bool TryEndPass()
    {
        var pressure = new WritePressure(database);
        do
        {
            var (first, last) = pieces.Dequeue();
            database.Rewrite(database.State, first, last);
        }
        while (pieces.Count > 0 && pressure.Measure().Pressure == 0);
        return pieces.Count == 0;
    }

    private void Reclaim()
    {
        try
        {
            if ((pieces.Count == 0 && !TryBeginPass()) || !TryEndPass())
            {
                return;
            }

            // The entries that wrote these rows are compacted, but their last files may still be there.
            database.FlushLogs();
            database.CompactLog();
            Interlocked.Add(ref freedBytes, -freed);
            StoreLog.RowsReclaimed(logger, freed, options.Folder);
        }
        catch (Exception exception) when (exception is StoreFailedException or StoreFullException or ObjectDisposedException)
        {
            // The next write gets the same error. The files are merged another time.
        }
        catch (RocksDbException exception) when (FreeSpace.IsNoSpace(exception))
        {
            space.NoteDatabaseFull();
        }
        catch (RocksDbException exception)
        {
            failure.Fail(exception);
        }
    }
}
