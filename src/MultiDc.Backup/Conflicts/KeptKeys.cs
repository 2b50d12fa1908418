using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Finds, counts and reports the keys that clients write or delete while a restore runs. Their changes win.</summary>
internal sealed class KeptKeys(SystemWork work, KeyspaceDescriptor keyspace, IClientChanges changes) : IBulkConflicts
{
    private const int MaxNamed = 1000;

    private readonly HashSet<string> named = [];
    private long count;
    private long deletedByClients;
    private long doubtful;
    private long refusedPuts;
    private long refusedDeletes;

    public long Count => Interlocked.Read(ref count);

    public long WrittenByClients => Count - DeletedByClients - Doubtful;

    public long DeletedByClients => Interlocked.Read(ref deletedByClients);

    /// <summary>How many of the keys exist, although a client has deleted them.</summary>
    public long Doubtful => Interlocked.Read(ref doubtful);

    /// <summary>How many puts of the restore were refused or undone.</summary>
    public long RefusedPuts => Interlocked.Read(ref refusedPuts);

    public long RefusedDeletes => Interlocked.Read(ref refusedDeletes);

    /// <summary>The first key, quoted for a message.</summary>
    public string? First { get; private set; }

    public void AddWritten(ReadOnlyMemory<byte> key) => Add(key, "was written during the restore, and is left unchanged");

    public void AddDeleted(ReadOnlyMemory<byte> key)
    {
        Interlocked.Increment(ref deletedByClients);
        Add(key, "was deleted during the restore, and stays deleted");
    }

    public void AddDoubtful(ReadOnlyMemory<byte> key)
    {
        Interlocked.Increment(ref doubtful);
        Add(key, "was deleted during the restore, which may have brought it back. Check its value");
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
            else if (row.Present == default)
            {
                // The key existed when the row was refused, so a client has just deleted it.
                Interlocked.Increment(ref refusedPuts);
                AddDeleted(row.Operation.Key);
            }
            else if (row.Operation is not DeleteOperation)
            {
                // The key may have expired. If a client has deleted it instead, ConfirmAsync finds that out.
                retries.Add(row with { Present = default });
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

    private static bool IsResultOf(WriteOperation operation, KeyValueEntry entry) => operation switch
    {
        ExpiringPutOperation put => !entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        PutOperation put => entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        _ => false,
    };

    private async Task CompareAsync(BulkRow row, KeyValueEntry entry, ShardId shard, CancellationToken cancellationToken)
    {
        if (!IsResultOf(row.Operation, entry))
        {
            Interlocked.Increment(ref row.Operation is DeleteOperation ? ref refusedDeletes : ref refusedPuts);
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

    private void Add(ReadOnlyMemory<byte> key, string outcome)
    {
        lock (named)
        {
            // A restore into a keyspace with a quota visits each key twice.
            if (named.Count < MaxNamed && !named.Add(Convert.ToHexString(key.Span)))
            {
                return;
            }

            First ??= Shown.Quoted(key.Span);
            var number = Interlocked.Increment(ref count);
            if (number <= MaxNamed)
            {
                var more = number == MaxNamed ? ". Further keys are only counted" : "";
                work.Progress.Notice($"{keyspace.Name}: key {Shown.Quoted(key.Span)} {outcome}{more}");
            }
        }
    }
}
