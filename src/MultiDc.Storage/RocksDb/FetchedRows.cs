namespace MultiDc.Storage;

/// <summary>
/// The rows of one opening that were looked up for entries which are not applied yet. A row is registered before its lookup begins, and
/// discarded before its key is written. So a row that is still here has its current value.
/// <para>Rows are registered and discarded under the slot's gate. Any thread can fill and read them.</para>
/// </summary>
internal sealed class FetchedRows(FetchedRowsBudget budget)
{
    // The memory of a row beside its key and value.
    private const int OverheadBytes = 192;

    private readonly Lock gate = new();
    private Dictionary<ReadOnlyMemory<byte>, Row>? rows;
    private PriorityQueue<List<Row>, ulong>? expiring;

    /// <summary>Returns the rows that must be looked up. Those beyond the budget are not kept, and only fill RocksDB's cache.</summary>
    /// <param name="keys">Keys whose current values are in RocksDB.</param>
    /// <param name="until">The rows are kept until this entry is applied.</param>
    public List<Row> Register(IEnumerable<ReadOnlyMemory<byte>> keys, LogIndex until)
    {
        List<Row> unknown = [], kept = [];
        lock (gate)
        {
            foreach (var key in keys)
            {
                if (rows?.ContainsKey(key) == true)
                {
                    continue;
                }

                var row = new Row(key);
                unknown.Add(row);
                if (TryPay(row, OverheadBytes + key.Length))
                {
                    rows ??= new(AppliedRows.ByContent.Instance);
                    rows.Add(key, row);
                    kept.Add(row);
                }
            }

            if (kept.Count > 0)
            {
                expiring ??= new();
                expiring.Enqueue(kept, until.Value);
            }
        }

        return unknown;
    }

    /// <summary>Stores the result of a lookup, unless the row was discarded meanwhile. Null means that the row does not exist.</summary>
    public void Fill(Row row, byte[]? value)
    {
        lock (gate)
        {
            if (row.IsKept && TryPay(row, value?.Length ?? 0))
            {
                row.Value = value;
                row.IsFilled = true;
            }
        }
    }

    /// <summary>Returns false if the row must be looked up in RocksDB.</summary>
    public bool TryGet(ReadOnlyMemory<byte> key, out ReadOnlyMemory<byte>? value)
    {
        value = null;
        lock (gate)
        {
            if (rows?.GetValueOrDefault(key) is not { IsFilled: true } row)
            {
                return false;
            }

            if (row.Value is { } bytes)
            {
                value = bytes;
            }

            return true;
        }
    }

    /// <summary>Discards the rows that a batch is about to change, and those that were fetched for its entries.</summary>
    public void Discard(StateBatch batch, LogIndex applied)
    {
        lock (gate)
        {
            DiscardUpTo(applied.Value);
            if (rows is null)
            {
                return;
            }

            foreach (var (key, _) in batch.Changes)
            {
                if (rows.TryGetValue(key, out var outdated))
                {
                    Remove(outdated);
                }
            }
        }
    }

    /// <summary>Discards all rows, because a snapshot is about to replace them, or the opening has ended.</summary>
    public void Clear()
    {
        lock (gate)
        {
            DiscardUpTo(ulong.MaxValue);
        }
    }

    private void DiscardUpTo(ulong index)
    {
        while (expiring is not null && expiring.TryPeek(out _, out var until) && until <= index)
        {
            expiring.Dequeue().ForEach(Remove);
        }

        // Tables never shrink, and the budget counts only their rows.
        if (expiring is { Count: 0 })
        {
            rows = null;
            expiring = null;
        }
    }

    private bool TryPay(Row row, int bytes)
    {
        if (!budget.TryTake(bytes))
        {
            return false;
        }

        row.PaidBytes += bytes;
        return true;
    }

    private void Remove(Row row)
    {
        if (row.IsKept)
        {
            rows?.Remove(row.Key);
            budget.Return(row.PaidBytes);
            row.PaidBytes = 0;
            row.Value = null;
        }
    }

    /// <summary>One lookup. Only the key may be used outside the table's lock.</summary>
    public sealed class Row(ReadOnlyMemory<byte> key)
    {
        public ReadOnlyMemory<byte> Key => key;

        public byte[]? Value { get; set; }

        public bool IsFilled { get; set; }

        public int PaidBytes { get; set; }

        public bool IsKept => PaidBytes > 0;
    }
}

/// <summary>Limits the memory of the fetched rows of all replicas.</summary>
internal sealed class FetchedRowsBudget(long maxBytes)
{
    private long held;

    public long HeldBytes => Interlocked.Read(ref held);

    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref held, bytes) <= maxBytes)
        {
            return true;
        }

        Return(bytes);
        return false;
    }

    public void Return(long bytes) => Interlocked.Add(ref held, -bytes);
}
