using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Copies a keyspace with a <see cref="KeyspaceReader"/>. Everything is in files, so another process can continue.</summary>
internal sealed class KeyspaceCopy : IAsyncDisposable
{
    // How long a shard may have no replica that serves the watch.
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromMinutes(2);

    // How long a watch may return nothing while changes are missing. Longer than the time after which the watch itself gives up.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMinutes(5);

    private readonly BackupWork work;
    private readonly KeyspaceDescriptor keyspace;
    private readonly KeyspaceReader reader;
    private readonly string partsFile;
    private readonly string changesFile;
    private readonly CancellationTokenSource stopping = new();
    private readonly Lock gate = new();
    private readonly List<BackupPart> parts = [];
    private readonly TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ChangeLog changes;
    private readonly Task watching;
    private WatchToken? position;
    private (WatchToken Goal, TaskCompletionSource Reached)? awaited;
    private long batches;
    private bool isRead;

    /// <summary>Goes on with the files of an earlier process, if there are any, and begins to watch.</summary>
    public KeyspaceCopy(BackupWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        this.work = work;
        this.keyspace = keyspace;
        (partsFile, changesFile) = FilesOf(work.Folder, keyspace);
        var isWhole = TryReadParts(cancellationToken);
        changes = new(changesFile, keyspace);
        if (changes.Position is null || !isWhole)
        {
            parts.Clear();
            isRead = false;
            File.Delete(partsFile);
        }

        KeysFound = parts.Sum(static part => (long)part.Keys);
        reader = new(work, keyspace) { Keys = KeysFound, Bytes = parts.Sum(static part => (long)part.Bytes) };
        watching = Task.Run(WatchAsync, CancellationToken.None);
    }

    /// <summary>The number of keys that an earlier process has read.</summary>
    public long KeysFound { get; }

    /// <summary>Removes what was copied, so that the next copy begins anew.</summary>
    public static void Forget(BackupFolder folder, KeyspaceDescriptor keyspace)
    {
        var (parts, changes) = FilesOf(folder, keyspace);
        File.Delete(parts);
        File.Delete(changes);
    }

    /// <summary>Reads all keys that are not read yet.</summary>
    /// <exception cref="WatchCompactedException">Silos have forgotten changes that are needed. The copy must begin anew.</exception>
    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        await OrWatchFailsAsync(begun.Task, cancellationToken).ConfigureAwait(false);
        if (!isRead)
        {
            using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var scan = ScanAsync(reading.Token);
            try
            {
                await OrWatchFailsAsync(scan, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                await reading.CancelAsync().ConfigureAwait(false);
                await ((Task)scan).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Waits until all changes up to these revisions are in the files.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    public async Task ReachAsync(WatchToken goal, CancellationToken cancellationToken)
    {
        // A keyspace that was dropped and created again has lower revisions. So only a watch that goes on can have reached them.
        if (watching.IsCompleted)
        {
            await watching.ConfigureAwait(false);
        }

        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (IsAt(goal))
            {
                return;
            }

            awaited = (goal, reached);
        }

        var waiting = OrWatchFailsAsync(reached.Task, cancellationToken);
        while (true)
        {
            var before = Volatile.Read(ref batches);
            try
            {
                await waiting.WaitAsync(LongestSilence, work.Time, cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (TimeoutException exception)
            {
                if (Volatile.Read(ref batches) == before)
                {
                    throw new BackupException(
                        BackupError.Unavailable,
                        $"keyspace {Shown.Quoted(keyspace.Name)}: changes are missing, and silos have returned none for "
                            + $"{LongestSilence.TotalMinutes:0} minutes. 'multidc status' shows which replicas do not answer or lag behind",
                        exception);
                }
            }
        }
    }

    /// <summary>Ends the watch, and returns the parts of the keyspace at these revisions, which must be reached.</summary>
    /// <exception cref="BackupDamagedException">A file is damaged.</exception>
    public async Task<IReadOnlyList<BackupPart>> CompleteAsync(WatchToken revisions)
    {
        await StopAsync().ConfigureAwait(false);

        // Whoever reads the changes can then tell whether they are complete.
        changes.AddMarks(position!);
        changes.Dispose();
        var result = new List<BackupPart>();
        using var writer = new PartWriter(work.Folder, keyspace, result.Add);
        var lastChanges = ChangeLog.ReadLastChanges(changesFile, keyspace, revisions, ChangeSorter.UsualMemoryBytes);
        using var merge = new PartMerge(lastChanges, entry => writer.Add(entry));
        foreach (var part in parts)
        {
            // A part without changes stays as it is, and is not read.
            if (writer.IsBetweenParts && !merge.HasChangesUpTo(part.Last))
            {
                writer.Keep(part);
            }
            else
            {
                merge.Add(work.Folder.Read(part));
            }
        }

        merge.Finish();
        writer.Finish();
        return result;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        changes.Dispose();
    }

    private static (string Parts, string Changes) FilesOf(BackupFolder folder, KeyspaceDescriptor keyspace)
    {
        var path = Path.Combine(folder.Unfinished, keyspace.Group);
        return ($"{path}{BackupFolder.PartListEnding}", $"{path}.changes");
    }

    private async Task StopAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync()
    {
        lock (gate)
        {
            position = changes.Position;
        }

        if (position is not null)
        {
            begun.TrySetResult();
        }

        var watch = reader.WatchAsync(position, WatchTimeout, stopping.Token);
        await foreach (var batch in watch.ConfigureAwait(false))
        {
            changes.Add(batch);
            Interlocked.Increment(ref batches);
            lock (gate)
            {
                position = batch.Token;
                begun.TrySetResult();
                if (awaited is var (goal, reached) && IsAt(goal))
                {
                    reached.TrySetResult();
                }
            }
        }
    }

    private bool IsAt(WatchToken goal) => position is not null
        && goal.Shards.All(shard => position.RevisionOf(shard)!.Value.Value >= goal.RevisionOf(shard)!.Value.Value);

    private async Task OrWatchFailsAsync(Task task, CancellationToken cancellationToken)
    {
        var first = await Task.WhenAny(task, watching).WaitAsync(cancellationToken).ConfigureAwait(false);
        await first.ConfigureAwait(false);
    }

    private async Task ScanAsync(CancellationToken cancellationToken)
    {
        using var list = new FileStream(partsFile, FileMode.Append, FileAccess.Write, FileShare.Read, 0);
        var after = parts.Count > 0 ? parts[^1].Last : null;
        var output = new FolderScanOutput(work.Folder, part =>
        {
            PartList.Add(list, part);
            parts.Add(part);
        });
        await reader.ScanAsync(after, position, output, cancellationToken).ConfigureAwait(false);
        PartList.Add(list, null);
        isRead = true;
    }

    // A loss of power can damage any file that was written shortly before it. So all parts are read again. False: something is damaged.
    private bool TryReadParts(CancellationToken cancellationToken)
    {
        try
        {
            var (listed, isComplete) = PartList.Read(partsFile);
            var (keys, bytes) = (0L, 0L);
            foreach (var part in listed)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var entries = work.Folder.Read(part, parts.Count > 0 ? parts[^1].Last : null);
                var leases = new HashSet<LeaseOfShard>();
                foreach (var entry in entries)
                {
                    if (LeaseOfShard.Of(entry, keyspace) is { } lease)
                    {
                        leases.Add(lease);
                    }
                }

                parts.Add(part with { Leases = leases });
                bytes += part.Bytes;
                work.Progress.Report(BackupStep.Resuming, keyspace.Name, keys += part.Keys, bytes);
            }

            isRead = isComplete;
            return true;
        }
        catch (BackupDamagedException exception)
        {
            work.Progress.Notice($"{keyspace.Name}: its keys are read again, because what was read before is damaged: {exception.Message}");
            return false;
        }
    }
}
