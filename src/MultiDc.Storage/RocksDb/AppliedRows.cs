using System.Runtime.InteropServices;

namespace MultiDc.Storage;

/// <summary>
/// The applied rows of one opening that RocksDB does not have yet. A hash table holds the latest value of each key. So rows that change
/// again soon are written once, and RocksDB gets the others in key order, which is faster. A crash loses these rows, but the log has their
/// entries.
/// <para>
/// Rows are <see cref="Freeze">frozen</see> while they are handed over. New rows go to another table meanwhile, so that applying need not
/// wait.
/// </para>
/// <para>
/// Rows that were handed over recently are kept in memory too, because a write reads the row that it replaces, and a search in RocksDB is
/// slow.
/// </para>
/// <para>
/// Rows are added under the slot's gate, and handed over under its lock for writing. Any thread can read them.
/// </para>
/// </summary>
internal sealed class AppliedRows(AppliedRowsBudget budget)
{
    // The memory of a row beside its key and value: its entry in the table, and the headers of two arrays.
    private const int OverheadBytes = 112;

    // The number of rows that move to another table while the lock is held. Nobody can read a row meanwhile.
    private const int RowsMovedTogether = 256;

    private readonly Lock gate = new();

    // Short-lived rows that were created since the last freeze. RocksDB has never had them, so it needs no deletion either.
    private readonly HashSet<ReadOnlyMemory<byte>> onlyHere = new(ByContent.Instance);
    private Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> rows = new(ByContent.Instance);
    private Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>? frozen;
    private Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>? spare;
    private Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> handedOver = new(ByContent.Instance);
    private long bytes;
    private long frozenBytes;
    private long handedOverBytes;

    /// <summary>Whether the rows should be handed over now.</summary>
    public bool IsFull =>
        Volatile.Read(ref bytes) is var held && (held >= budget.MaxBytesOfOne || (held >= budget.LeastBytesOfOne && budget.IsNearlySpent));

    /// <summary>Whether the rows of all replicas together use the whole budget.</summary>
    public bool IsBudgetSpent => budget.IsSpent;

    /// <summary>The applied index of the frozen rows. Null if no rows are frozen. Guarded by the slot's lock for writing.</summary>
    public ulong? FrozenUpTo { get; private set; }

    /// <summary>Looks up a row.</summary>
    /// <param name="key">The key of the row.</param>
    /// <param name="value">The value of the row. Null if the row was deleted.</param>
    /// <returns>False if the row is not here. Then RocksDB has the current value.</returns>
    public bool TryGet(ReadOnlyMemory<byte> key, out ReadOnlyMemory<byte>? value)
    {
        lock (gate)
        {
            return rows.TryGetValue(key, out value)
                || (frozen?.TryGetValue(key, out value) ?? false)
                || handedOver.TryGetValue(key, out value);
        }
    }

    /// <summary>Adds the changes of a batch. Readers see all of them or none. Keeps the arrays of the batch.</summary>
    public void Add(StateBatch batch)
    {
        var added = 0L;
        lock (gate)
        {
            foreach (var key in batch.ShortLived)
            {
                // A deletion in this table may hide an older row.
                if (!rows.ContainsKey(key))
                {
                    onlyHere.Add(key);
                }
            }

            foreach (var (key, value) in batch.Changes)
            {
                if (value is null && onlyHere.Remove(key))
                {
                    added -= rows.Remove(key, out var last) ? OverheadBytes + key.Length + (last?.Length ?? 0) : 0;
                    continue;
                }

                ref var row = ref CollectionsMarshal.GetValueRefOrAddDefault(rows, key, out var isKnown);
                added += (value?.Length ?? 0) - (row?.Length ?? 0) + (isKnown ? 0 : OverheadBytes + key.Length);
                row = value;
            }
        }

        Count(added);
    }

    /// <summary>
    /// Freezes all rows, so that they are handed over together. Requires that no rows are frozen. Called with the slot's gate and its lock
    /// for writing held.
    /// </summary>
    /// <param name="applied">The applied index of the rows.</param>
    public void Freeze(ulong applied)
    {
        Invariant.Require(FrozenUpTo is null, "rows are frozen when those before them are handed over");
        lock (gate)
        {
            (frozen, rows, spare) = (rows, spare ?? new(ByContent.Instance), null);
            onlyHere.Clear();
            frozenBytes = bytes;
            Volatile.Write(ref bytes, 0);
        }

        FrozenUpTo = applied;
    }

    /// <summary>The frozen rows in key order. Called with the slot's lock for writing held.</summary>
    public KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] FrozenInOrder() => Sorted([.. frozen ?? []]);

    /// <summary>All rows that RocksDB does not have, in key order. Called with the slot's gate and its lock for writing held.</summary>
    public KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] InOrder()
    {
        lock (gate)
        {
            return Sorted([.. rows, .. (frozen ?? []).Where(row => !rows.ContainsKey(row.Key))]);
        }
    }

    /// <summary>Called when RocksDB has the frozen rows, with the slot's lock for writing held.</summary>
    public void HandOver()
    {
        Invariant.Require(frozen is not null, "what is handed over was frozen");
        long handed;
        long kept;
        lock (gate)
        {
            handed = frozenBytes;

            // If there are too many, all older ones are forgotten: the table does not know which of them are the oldest.
            if (handedOverBytes + frozenBytes > budget.MaxHandedOverBytes)
            {
                (handedOver, handedOverBytes) =
                    frozenBytes > budget.MaxHandedOverBytes ? (new(ByContent.Instance), 0) : (frozen, frozenBytes);
                (frozen, frozenBytes) = (null, 0);
            }
        }

        if (frozen is { } moving)
        {
            // Readers look in both tables until the last row has moved.
            foreach (var some in moving.Chunk(RowsMovedTogether))
            {
                Keep(some);
            }

            lock (gate)
            {
                (frozen, frozenBytes) = (null, 0);
            }

            // Nobody reads this table any more. It is used again, because a new one would have to grow.
            moving.Clear();
            lock (gate)
            {
                spare = moving;
            }
        }

        lock (gate)
        {
            kept = handedOverBytes;
        }

        FrozenUpTo = null;
        budget.Count(-handed);
        budget.Keep(this, kept);
    }

    /// <summary>Forgets the rows that RocksDB has.</summary>
    public void ForgetHandedOver()
    {
        lock (gate)
        {
            handedOver = new(ByContent.Instance);
            handedOverBytes = 0;
        }
    }

    /// <summary>
    /// Forgets all rows, because a snapshot replaces them, or the opening has ended. Called with the slot's gate and its lock for writing
    /// held.
    /// </summary>
    public void Clear()
    {
        long forgotten;
        lock (gate)
        {
            rows.Clear();
            onlyHere.Clear();
            forgotten = bytes + frozenBytes;
            (frozen, frozenBytes) = (null, 0);
            Volatile.Write(ref bytes, 0);

            // Under the same lock as the newer rows. Otherwise a reader could see a newer row first and then an older one.
            (handedOver, handedOverBytes) = (new(ByContent.Instance), 0);
        }

        FrozenUpTo = null;
        budget.Count(-forgotten);
        budget.Keep(this, 0);
    }

    /// <summary>
    /// Frees tables that are much larger than their contents. A table never shrinks by itself, and the budget counts only its rows. So the
    /// tables of many replicas that were busy once could use more memory than the budget allows. Called with the slot's gate and its lock
    /// for writing held.
    /// </summary>
    public void ShrinkTables()
    {
        lock (gate)
        {
            spare = null;
            if (rows.Count < rows.Capacity / 4)
            {
                rows.TrimExcess();
            }
        }
    }

    /// <summary>The number of rows for which the tables have room. For tests.</summary>
    internal int Capacity
    {
        get
        {
            lock (gate)
            {
                return rows.Capacity + (frozen?.Capacity ?? 0) + (spare?.Capacity ?? 0);
            }
        }
    }

    private void Keep(KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] some)
    {
        lock (gate)
        {
            foreach (var (key, value) in some)
            {
                ref var row = ref CollectionsMarshal.GetValueRefOrAddDefault(handedOver, key, out var isKnown);
                handedOverBytes += (value?.Length ?? 0) - (row?.Length ?? 0) + (isKnown ? 0 : OverheadBytes + key.Length);
                row = value;
            }
        }
    }

    private static KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] Sorted(
        KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] all)
    {
        Array.Sort(all, static (x, y) => x.Key.Span.SequenceCompareTo(y.Key.Span));
        return all;
    }

    private void Count(long more)
    {
        Volatile.Write(ref bytes, bytes + more);
        budget.Count(more);
    }

    internal sealed class ByContent : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static readonly ByContent Instance = new();

        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> key)
        {
            var hash = new HashCode();
            hash.AddBytes(key.Span);
            return hash.ToHashCode();
        }
    }
}

/// <summary>
/// Limits the memory of the applied rows of all replicas. It has the same limit twice: for rows that RocksDB does not have yet, and for
/// rows that it has.
/// </summary>
/// <param name="maxBytes">
/// The limit. When it is nearly reached, the rows of a replica are handed over early. When it is reached, they are handed over at once.
/// </param>
internal sealed class AppliedRowsBudget(long maxBytes)
{
    private readonly Lock gate = new();

    // The replicas that keep rows which RocksDB has. The first one handed over the longest ago.
    private readonly LinkedList<AppliedRows> keepers = new();
    private readonly Dictionary<AppliedRows, (LinkedListNode<AppliedRows> Place, long Bytes)> kept = [];
    private long held;
    private long handedOver;

    /// <summary>
    /// The size at which the rows of a replica are handed over. Larger batches save work, because more rows are replaced before, and the
    /// others are closer together. But RocksDB takes no other write during a batch, not even one to the log, and this size already takes it
    /// some milliseconds.
    /// </summary>
    public long MaxBytesOfOne => Math.Min(4 * 1024 * 1024, maxBytes);

    /// <summary>The size below which the rows of a replica are not worth a write.</summary>
    public long LeastBytesOfOne => Math.Min(32 * 1024, maxBytes / 2);

    /// <summary>The separate limit for <see cref="FetchedRows"/>.</summary>
    public FetchedRowsBudget Fetched { get; } = new(maxBytes / 2);

    /// <summary>The limit for rows that RocksDB has.</summary>
    public long MaxHandedOverBytes => maxBytes;

    public bool IsSpent => HeldBytes >= maxBytes;

    /// <summary>Whether rows should be handed over early, so that there is room for others.</summary>
    public bool IsNearlySpent => HeldBytes >= maxBytes - (maxBytes / 4);

    public long HeldBytes => Interlocked.Read(ref held);

    /// <summary>The size of all kept rows that RocksDB has.</summary>
    public long HandedOverBytes
    {
        get
        {
            lock (gate)
            {
                return handedOver;
            }
        }
    }

    public void Count(long bytes) => Interlocked.Add(ref held, bytes);

    /// <summary>Counts the rows that a replica keeps after a handover. If there are too many now, other replicas forget theirs.</summary>
    public void Keep(AppliedRows rows, long bytes)
    {
        List<AppliedRows>? forgetting = null;
        lock (gate)
        {
            Remove(rows);
            if (bytes > 0)
            {
                kept.Add(rows, (keepers.AddLast(rows), bytes));
                handedOver += bytes;
            }

            while (handedOver > maxBytes && keepers.First is { Value: var other } && other != rows)
            {
                Remove(other);
                (forgetting ??= []).Add(other);
            }
        }

        forgetting?.ForEach(static other => other.ForgetHandedOver());
    }

    private void Remove(AppliedRows rows)
    {
        if (kept.Remove(rows, out var entry))
        {
            keepers.Remove(entry.Place);
            handedOver -= entry.Bytes;
        }
    }
}
