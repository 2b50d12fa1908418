using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Removes deleted data from all files, however little it is. RocksDB's own <c>periodic_compaction_seconds</c> gives no such bound: it
/// moves a deletion down by one level in each period, rewrites idle files too, and covers neither the write-ahead log nor the manifest.
/// </summary>
internal sealed class FilePurge(
    RocksDbReplicaStoreOptions options, StoreDatabase database, StateFlusher flusher, StoreFailure failure, FreeSpace space,
    TimeProvider time)
{
    private static readonly TimeSpan ViewPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ViewPatience = TimeSpan.FromHours(1);

    public async Task PurgeLogsAsync(CancellationToken cancellationToken)
    {
        // In this order: RocksDB keeps an old write-ahead log while rows of the same age are not flushed.
        await RunAsync(database.FlushLogs, cancellationToken).ConfigureAwait(false);
        await flusher.FlushAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        await WaitForViewsAsync(cancellationToken).ConfigureAwait(false);
        await RewriteAsync(database.Log, database.Backlogs.RangesToCompact(), cancellationToken).ConfigureAwait(false);
    }

    public async Task PurgeAsync(CancellationToken cancellationToken)
    {
        await PurgeLogsAsync(cancellationToken).ConfigureAwait(false);
        await RewriteAsync(database.State, RowReclaimer.PiecesOf(database, options), cancellationToken).ConfigureAwait(false);
        await RunAsync(database.ReplaceManifest, cancellationToken).ConfigureAwait(false);
    }

    // What a view still holds after the wait stays in a file that is not merged, so the next purge finds it.
    private async Task WaitForViewsAsync(CancellationToken cancellationToken)
    {
        var older = database.ListSnapshots();
        var startedAt = time.GetTimestamp();
        while (database.ListSnapshots().Intersect(older).Any() && time.GetElapsedTime(startedAt) < ViewPatience)
        {
            await Task.Delay(ViewPause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // Ranges without new writes are skipped. So idle rows cost nothing, and a purge that is repeated after a restart gets further.
    private async Task RewriteAsync(
        StoreDatabase.Family family, IEnumerable<(byte[]? First, byte[]? Last)> ranges, CancellationToken cancellationToken)
    {
        var pressure = new WritePressure(database);
        foreach (var (first, last) in ranges)
        {
            if (!database.ListFiles(family).Exists(file => !file.IsMerged && file.Overlaps(first, last)))
            {
                continue;
            }

            if (pressure.Measure().Pressure > 0)
            {
                // Writers are slowed, so RocksDB's own merges come first.
                await Task.Delay(options.ReclaimRowsInterval, time, cancellationToken).ConfigureAwait(false);
            }

            await RunAsync(() => database.Rewrite(family, first, last), cancellationToken).ConfigureAwait(false);
        }
    }

    // On a thread of its own, because the silo may need every thread of the pool to receive messages.
    private Task RunAsync(Action step, CancellationToken cancellationToken) => Task.Factory
        .StartNew(() => Run(step), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default).WaitAsync(cancellationToken);

    private void Run(Action step)
    {
        RequireWritable();
        try
        {
            step();
        }
        catch (RocksDbException exception) when (FreeSpace.IsNoSpace(exception))
        {
            space.NoteDatabaseFull();
        }
        catch (RocksDbException exception)
        {
            throw failure.Fail(exception);
        }

        // A merge reports its errors as background errors.
        RequireWritable();
    }

    private void RequireWritable()
    {
        failure.ThrowIfFailed();
        if (space.IsDatabaseFull)
        {
            throw space.Exception();
        }
    }
}
