using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Detects changes to Raft shards. A write has a revision above that at the start, and a watch reports the deletes.</summary>
internal sealed class ShardChanges(SystemWork work, KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> prefix) : IClientChanges
{
    private const int MaxRememberedBytes = 32 * 1024 * 1024;
    private const int KeyOverheadBytes = 80;

    // How long a shard may have no replica that serves the watch.
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromMinutes(2);

    private readonly CancellationTokenSource stopping = new();
    private readonly Lock gate = new();
    private readonly ulong[] atStart = new ulong[keyspace.ShardCount];

    // The revision of each key's first delete.
    private readonly Dictionary<ReadOnlyMemory<byte>, Revision> deleted = new(KeyEquality.Instance);
    private TaskCompletionSource advanced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task watching = Task.CompletedTask;
    private WatchToken? reached;
    private long rememberedBytes;
    private bool hasGap;

    /// <summary>Starts the watch, and waits until it knows all deletes so far.</summary>
    /// <param name="keys">At least one key of each shard that the restore may write. The user may have no access to other keys.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task BeginAsync(IEnumerable<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken)
    {
        // A watch can start at a replica that lags, so only reads tell which deletes were acknowledged before the restore.
        var oneOfEach = keys.DistinctBy(key => keyspace.ShardOf(key.Span).Number).Take(keyspace.ShardCount).ToArray();
        var reads = await new RegisterScan(work, keyspace).ReadAsync(oneOfEach, cancellationToken).ToArrayAsync(cancellationToken)
            .ConfigureAwait(false);
        var current = oneOfEach.Zip(reads, (key, read) => (Shard: keyspace.ShardOf(key.Span), read.Revision)).ToArray();
        Array.ForEach(current, one => atStart[one.Shard.Number] = one.Revision.Value);
        watching = Task.Run(() => WatchAsync(WatchStart.Now), CancellationToken.None);
        foreach (var (shard, _) in current)
        {
            // The watch only needs to have begun.
            await ReachAsync(shard, default, cancellationToken).ConfigureAwait(false);
        }
    }

    public bool WasDeleted(ReadOnlyMemory<byte> key)
    {
        lock (gate)
        {
            return deleted.ContainsKey(key);
        }
    }

    public async Task<BulkRow[]> FindRevivedAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken)
    {
        await ReachAsync(shard, revision, cancellationToken).ConfigureAwait(false);
        lock (gate)
        {
            return Array.FindAll(rows, row => deleted.TryGetValue(row.Operation.Key, out var at) && at.Value < revision.Value);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);

        // If the watch has failed, ReachAsync has thrown that to each write that depended on it.
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.Dispose();
    }

    // The revisions of a split's new shards are above those of all old ones.
    private static bool HasPassed(WatchToken token, ShardId shard, Revision revision) => token.Keyspace == shard.Keyspace
        ? token.RevisionOf(shard.Number)?.Value >= revision.Value
        : token.Shards.Any(number => token.RevisionOf(number)!.Value.Value >= revision.Value);

    private bool IsAfterStart(ReadOnlyMemory<byte> key, Revision revision) => revision.Value > atStart[keyspace.ShardOf(key.Span).Number];

    private async Task ReachAsync(ShardId shard, Revision revision, CancellationToken cancellationToken)
    {
        while (!watching.IsCompleted)
        {
            Task next;
            lock (gate)
            {
                if (reached is not null && HasPassed(reached, shard, revision))
                {
                    return;
                }

                next = advanced.Task;
            }

            await Task.WhenAny(next, watching).WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        await watching.ConfigureAwait(false);
    }

    private async Task WatchAsync(WatchStart start)
    {
        var filter = WatchFilter.Prefix(prefix) with { OnlyDeletes = true };
        while (true)
        {
            try
            {
                var batches = work.Client.WatchAsync(keyspace.Name, filter, start, WatchTimeout, stopping.Token);
                await foreach (var batch in batches.ConfigureAwait(false))
                {
                    Remember(batch);
                }

                return;
            }
            catch (WatchCompactedException)
            {
                ReportGap("the silos no longer have all recent changes");
                start = WatchStart.Now;
            }
            catch (MultiDcUnavailableException exception)
            {
                // The restore reports a dropped keyspace itself.
                if (exception.Reason != RejectionReason.UnknownKeyspace)
                {
                    ReportGap(exception.Message);
                }

                return;
            }
        }
    }

    private void Remember(WatchBatch batch)
    {
        lock (gate)
        {
            // Locks come and go, and are never restored.
            foreach (var change in batch.Events)
            {
                if (change.Entry is null && IsAfterStart(change.Key, batch.Revision) && !HeldLocks.IsPlace(change.Key.Span))
                {
                    RememberDelete(change.Key, batch.Revision);
                }
            }

            reached = batch.Token;
            advanced.SetResult();
            advanced = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private void RememberDelete(ReadOnlyMemory<byte> key, Revision revision)
    {
        if (rememberedBytes >= MaxRememberedBytes)
        {
            ReportGap("clients have deleted too many keys");
        }
        else if (deleted.TryAdd(key.ToArray(), revision))
        {
            rememberedBytes += key.Length + KeyOverheadBytes;
        }
    }

    private void ReportGap(string cause)
    {
        if (!hasGap)
        {
            hasGap = true;
            work.Progress.Notice(
                $"{keyspace.Name}: the restore cannot check for all concurrent deletes, because {cause}. If an application has deleted "
                + "keys since the restore began, they may be back");
        }
    }
}
