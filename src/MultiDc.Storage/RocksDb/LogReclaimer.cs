using Microsoft.Extensions.Logging;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Frees the disk space of compacted log entries and erased replicas. RocksDB frees the space of deleted data only when it merges files. If
/// a log stops growing, this may never happen. So when enough is deleted, this class merges the files. It pauses between its
/// runs unless the disk is short, because RocksDB merges a busy log by itself, and each run forces small flushes.
/// </summary>
internal sealed class LogReclaimer(
    RocksDbReplicaStoreOptions options,
    StoreDatabase database,
    StateFlusher flusher,
    StoreFailure failure,
    FreeSpace space,
    TimeProvider time,
    ILogger logger)
{
    private readonly Lock gate = new();
    private readonly List<uint> erased = [];
    private long compactedBytes;
    private long? lastRun;
    private Task running = Task.CompletedTask;

    /// <summary>Completes when the current run has freed the space. For tests.</summary>
    public Task Running
    {
        get
        {
            lock (gate)
            {
                return running;
            }
        }
    }

    /// <summary>Called when entries were deleted durably. "bytes" is about their size.</summary>
    public void NoteCompacted(long bytes)
    {
        if (bytes > 0)
        {
            lock (gate)
            {
                compactedBytes += bytes;
                Look();
            }
        }
    }

    /// <summary>Called when the backlogs are known. The rest of the files may be entries that the last process has deleted.</summary>
    public void NoteStart()
    {
        var bytes = database.TableBytesOf(database.Log) - database.Backlogs.SizeBytes;
        lock (gate)
        {
            if (bytes >= options.ReclaimLogBytes)
            {
                (compactedBytes, lastRun) = (bytes, time.GetTimestamp());
            }
        }
    }

    /// <summary>Begins a run if one is due.</summary>
    public void Look()
    {
        lock (gate)
        {
            if (running.IsCompleted && IsDue())
            {
                running = StartReclaiming();
            }
        }
    }

    /// <summary>Called when all rows of a slot were dropped. One run frees the space of many slots.</summary>
    public void NoteErased(uint slot)
    {
        lock (gate)
        {
            erased.Add(slot);
            if (running.IsCompleted)
            {
                running = StartReclaiming();
            }
        }
    }

    private bool IsDue()
    {
        if (compactedBytes < options.ReclaimLogBytes || space.IsDatabaseFull || failure.HasFailed)
        {
            return false;
        }

        var isDiskShort = space.IsFull || space.Measured?.Free - space.ResumeBytes < compactedBytes + options.MaxWalBytes;
        var hasPaused = lastRun is not { } last || time.GetElapsedTime(last) >= options.ReclaimLogPause || erased.Count > 0;
        return isDiskShort || (hasPaused && compactedBytes >= database.Backlogs.RewrittenBytes / 2);
    }

    // On a thread of its own. A merge takes up to seconds, and the silo may need every thread of the pool to receive messages.
    private Task StartReclaiming() =>
        Task.Factory.StartNew(Reclaim, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Reclaim()
    {
        while (Take(out var logBytes, out var slots))
        {
            try
            {
                // RocksDB keeps old write-ahead logs while rows of the same age are not flushed, although the logs do not contain them.
                flusher.FlushAsync().GetAwaiter().GetResult();
                foreach (var slot in slots)
                {
                    database.CompactState(StoreKeys.Generation(slot, 0), StoreKeys.Generation(checked(slot + 1), 0));
                }

                if (logBytes > 0)
                {
                    database.FlushLogs();
                    database.CompactLog();
                    lock (gate)
                    {
                        // Only now, so that a run that met a full disk is repeated.
                        (compactedBytes, lastRun) = (compactedBytes - logBytes, time.GetTimestamp());
                    }
                }

                StoreLog.Reclaimed(logger, options.Folder);
            }
            catch (Exception exception) when (exception is StoreFailedException or StoreFullException or ObjectDisposedException)
            {
                // The next write gets the same error. The files are merged another time.
                return;
            }
            catch (RocksDbException exception) when (FreeSpace.IsNoSpace(exception))
            {
                space.NoteDatabaseFull();
                return;
            }
            catch (RocksDbException exception)
            {
                failure.Fail(exception);
                return;
            }
        }
    }

    private bool Take(out long logBytes, out uint[] slots)
    {
        lock (gate)
        {
            logBytes = IsDue() ? compactedBytes : 0;
            slots = [.. erased];
            erased.Clear();
            if (logBytes == 0 && slots.Length == 0)
            {
                // Under the lock, so that the next compaction starts a new run.
                running = Task.CompletedTask;
                return false;
            }

            return true;
        }
    }
}
