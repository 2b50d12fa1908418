using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Finds, counts and reports the keys that clients write while a restore runs. The restore leaves them unchanged.</summary>
internal sealed class KeptKeys(SystemWork work, KeyspaceDescriptor keyspace)
{
    private const int MaxNamed = 1000;

    private long count;
    private long refusedRows;

    public long Count => Interlocked.Read(ref count);

    /// <summary>How many of the keys were found only when their write was refused.</summary>
    public long RefusedRows => Interlocked.Read(ref refusedRows);

    /// <summary>The first key, quoted for a message.</summary>
    public string? First { get; private set; }

    public void Add(ReadOnlySpan<byte> key)
    {
        var number = Interlocked.Increment(ref count);
        if (number == 1)
        {
            First = Shown.Quoted(key);
        }

        if (number <= MaxNamed)
        {
            work.Progress.Notice($"{keyspace.Name}: key {Shown.Quoted(key)} was written during the restore, and is left unchanged"
                + (number == MaxNamed ? ". Further keys are only counted" : ""));
        }
    }

    /// <summary>Implements <see cref="BulkWriter.SelectAbsent"/>.</summary>
    public async Task<BulkRow[]> SelectAbsentAsync(BulkRow[] rows, CancellationToken cancellationToken)
    {
        var reads = await new RegisterScan(work, keyspace).ReadAsync(rows.Select(static row => row.Operation.Key), cancellationToken)
            .ToArrayAsync(cancellationToken).ConfigureAwait(false);
        var absent = new List<BulkRow>();
        foreach (var (row, read) in rows.Zip(reads))
        {
            // If a single row was refused and its key is absent now, a client has just deleted it. That deletion is kept too.
            if (read.Entry is null && rows.Length > 1)
            {
                absent.Add(row);
            }
            else if (read.Entry is null || !IsResultOf(row.Operation, read.Entry))
            {
                Interlocked.Increment(ref refusedRows);
                Add(row.Operation.Key.Span);
            }
        }

        return [.. absent];
    }

    // The restore conflicts with its own write if the response to that write was lost.
    private static bool IsResultOf(WriteOperation operation, KeyValueEntry entry) => operation switch
    {
        ExpiringPutOperation put => !entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        PutOperation put => entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        _ => false,
    };
}
