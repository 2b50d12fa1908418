using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Finds, counts and reports the keys that clients write or delete while a restore runs. Their changes win.</summary>
internal sealed class KeptKeys(SystemWork work, KeyspaceDescriptor keyspace, IClientChanges changes) : IBulkConflicts
{
    private readonly NamedKeys named = new(work, keyspace);
    private long deletedByClients;
    private long doubtful;
    private long refusedPuts;

    public long Count => named.Count;

    public long WrittenByClients => Count - DeletedByClients - Doubtful;

    public long DeletedByClients => Interlocked.Read(ref deletedByClients);

    /// <summary>How many of the keys exist, although a client has deleted them.</summary>
    public long Doubtful => Interlocked.Read(ref doubtful);

    /// <summary>How many puts of the restore were refused or undone.</summary>
    public long RefusedPuts => Interlocked.Read(ref refusedPuts);

    public void AddWritten(ReadOnlyMemory<byte> key) => named.Add(key, "was written during the restore, and is left unchanged");

    public void AddDeleted(ReadOnlyMemory<byte> key)
    {
        Interlocked.Increment(ref deletedByClients);
        named.Add(key, "was deleted during the restore, and stays deleted");
    }

    public void AddDoubtful(ReadOnlyMemory<byte> key)
    {
        Interlocked.Increment(ref doubtful);
        named.Add(key, "was deleted during the restore, which may have brought it back. Check its value");
    }

    public async Task<BulkRow[]> SelectRetriesAsync(BulkRow[] rows, ShardId shard, CancellationToken cancellationToken)
    {
        var reads = await new RegisterScan(work, keyspace).ReadAsync(rows.Select(static row => row.Operation.Key), cancellationToken)
            .ToArrayAsync(cancellationToken).ConfigureAwait(false);
        var retries = new List<BulkRow>();
        foreach (var (row, read) in rows.Zip(reads))
        {
            var revision = read.Entry?.ModifyRevision ?? default;
            if (revision == row.Present && rows.Length > 1)
            {
                retries.Add(row);
            }
            else if (read.Entry is { } entry)
            {
                await CompareAsync(row, entry, shard, cancellationToken).ConfigureAwait(false);
            }
            else
            {
                // The key existed when the row was refused, so a client has just deleted it.
                Interlocked.Increment(ref refusedPuts);
                AddDeleted(row.Operation.Key);
            }
        }

        return [.. retries];
    }

    public async Task ConfirmAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken)
    {
        foreach (var row in await changes.FindRevivedAsync(rows, shard, revision, cancellationToken).ConfigureAwait(false))
        {
            var key = row.Operation.Key;
            var undo = BulkRow.IfUnchanged([new(new DeleteOperation(key), Present: revision)]);
            var result = await work.Client.WriteAsync(keyspace.Name, undo, work.Timeout, cancellationToken).ConfigureAwait(false);
            if (result is AppliedBatch { Succeeded: true })
            {
                Interlocked.Increment(ref refusedPuts);
                AddDeleted(key);
            }
            else
            {
                AddDoubtful(key);
            }
        }
    }

    private async Task CompareAsync(BulkRow row, KeyValueEntry entry, ShardId shard, CancellationToken cancellationToken)
    {
        if (!RestoreWrites.IsResultOf(row.Operation, entry))
        {
            Interlocked.Increment(ref refusedPuts);
            AddWritten(entry.Key);
            return;
        }

        // The restore conflicts with its own write if the response was lost. But a client may have written the same value, so the write
        // must not be undone.
        if (await changes.FindRevivedAsync([row], shard, entry.ModifyRevision, cancellationToken).ConfigureAwait(false) is not [])
        {
            AddDoubtful(entry.Key);
        }
    }
}
