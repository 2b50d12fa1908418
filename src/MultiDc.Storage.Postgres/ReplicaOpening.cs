using System.Collections.Immutable;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// A replica that is open in this process. The epoch in the database decides which opening is the latest. <see cref="CurrentEpoch"/> is the
/// latest that this process knows, so that most fenced openings are refused without a query.
/// </summary>
internal sealed class ReplicaSlot(int number, ReplicaName name, ulong epoch)
{
    private ulong currentEpoch = epoch;
    private bool closed;

    public int Number { get; } = number;

    public ReplicaName Name { get; } = name;

    public ulong CurrentEpoch => Volatile.Read(ref currentEpoch);

    /// <summary>Called when this process learns of a later opening, in any process.</summary>
    public void Raise(ulong epoch)
    {
        for (var seen = CurrentEpoch; seen < epoch;)
        {
            seen = Interlocked.CompareExchange(ref currentEpoch, epoch, seen) is var found && found == seen ? epoch : found;
        }
    }

    /// <summary>Ends the latest opening of this process. The next one has another slot object.</summary>
    public void Close() => Volatile.Write(ref closed, true);

    public void RequireLatest(Epoch epoch)
    {
        if (CurrentEpoch is var current && current != epoch.Value)
        {
            throw new FencedException(Name, epoch, new Epoch(current));
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref closed), typeof(IReplicaStorage));
    }
}

/// <summary>
/// What the store knows about one opening of a replica: the bounds of its log, which only the committer changes, and its unwritten rows.
/// </summary>
internal sealed class ReplicaOpening(ReplicaSlot slot, Epoch epoch, int generation)
{
    private IOException? ended;
    private ulong logStart;
    private ulong logLast;
    private BacklogBounds backlog = BacklogBounds.Empty(EntryId.Zero);

    public ReplicaSlot Slot { get; } = slot;

    public Epoch Epoch { get; } = epoch;

    /// <summary>The index of the last compacted entry. The log contains the entries after it, up to <see cref="LogLast"/>.</summary>
    public ulong LogStart
    {
        get => Volatile.Read(ref logStart);
        set => Volatile.Write(ref logStart, value);
    }

    public ulong LogLast
    {
        get => Volatile.Read(ref logLast);
        set => Volatile.Write(ref logLast, value);
    }

    /// <summary>The entries up to <see cref="LogStart"/> that are kept. Any thread may read it.</summary>
    public BacklogBounds Backlog
    {
        get => Volatile.Read(ref backlog);
        set => Volatile.Write(ref backlog, value);
    }

    /// <summary>The term of the entry at <see cref="LogStart"/>.</summary>
    public Term LogStartTerm { get; set; }

    /// <summary>Whether the replica ever had a backlog. Then <see cref="LogSweeper"/> deletes its compacted entries.</summary>
    public bool HasBacklogRecord { get; set; }

    public UnwrittenRows Rows { get; } = new(generation);

    /// <summary>What the opening has read of its log. Null before that.</summary>
    public RecoveredLog? RecoveredLog { get; set; }

    /// <summary>The generation for the next staged snapshot. No rows have it or a higher one.</summary>
    public int NextGeneration { get; set; }

    /// <summary>The snapshot that is being received. Null if there is none.</summary>
    public PostgresStagedSnapshot? Staged { get; set; }

    /// <summary>
    /// Ends the opening, because the outcome of a write is unknown. Then the end of the log is unknown too, so nothing more can be written.
    /// </summary>
    public void End(IOException cause) => Interlocked.CompareExchange(ref ended, cause, null);

    public void RequireLatest()
    {
        Slot.RequireLatest(Epoch);
        RequireNotEnded();
    }

    public void RequireNotEnded()
    {
        if (Volatile.Read(ref ended) is { } cause)
        {
            throw new StoreUnavailableException($"replica {Slot.Name}: this opening has ended: {cause.Message}", cause);
        }
    }
}

/// <summary>
/// Applied rows that the database does not have yet. They are written later and together. So applying does not wait for the database, and a
/// row that changes often is written once. A crash loses them, but the log has their entries. There are two layers: the rows that change,
/// and those that are being written.
/// </summary>
internal sealed class UnwrittenRows(int generation)
{
    public static readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> None =
        ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>(
            Comparer<ReadOnlyMemory<byte>>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span)));

    private readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>.Builder changing = None.ToBuilder();
    private ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> writing = None;
    private readonly HashSet<PostgresStateView> unread = [];
    private ulong applied;
    private ulong durableApplied;

    public Lock Gate { get; } = new();

    public ulong Applied => Volatile.Read(ref applied);

    public ulong DurableApplied => Volatile.Read(ref durableApplied);

    /// <summary>The generation of the live rows in the database.</summary>
    public int Generation { get; private set; } = generation;

    /// <summary>The approximate size of the rows that wait.</summary>
    public int Bytes { get; private set; }

    public bool IsDirty
    {
        get
        {
            lock (Gate)
            {
                return applied > durableApplied;
            }
        }
    }

    /// <summary>Sets the applied index of the rows in the database.</summary>
    public void Start(ulong index) => applied = durableApplied = index;

    public void Apply(StateBatch batch, ulong index)
    {
        foreach (var (key, value) in batch.Changes)
        {
            changing[key.ToArray()] = value is { } bytes ? bytes.ToArray() : (ReadOnlyMemory<byte>?)null;
            Bytes += key.Length + (value?.Length ?? 0) + 64;
        }

        Volatile.Write(ref applied, index);
    }

    public bool TryGet(ReadOnlyMemory<byte> key, out ReadOnlyMemory<byte>? value)
    {
        lock (Gate)
        {
            return changing.TryGetValue(key, out value) || writing.TryGetValue(key, out value);
        }
    }

    /// <summary>A copy of both layers, the later one first. Called with the gate held.</summary>
    public ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>[] Layers() => [changing.ToImmutable(), writing];

    /// <summary>
    /// Remembers a view that has no snapshot of the database yet. Before later rows are written to the database, all these views must take
    /// their snapshots. Called with the gate held.
    /// </summary>
    public void AddUnread(PostgresStateView view) => unread.Add(view);

    public void RemoveUnread(PostgresStateView view)
    {
        lock (Gate)
        {
            unread.Remove(view);
        }
    }

    /// <summary>
    /// Returns the changed rows, which must now be written. Returns null if the views in <paramref name="unread"/> must take their
    /// snapshots first.
    /// </summary>
    public ImmutableSortedDictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>? TryBeginWriting(
        out PostgresStateView[] unread, out ulong index)
    {
        lock (Gate)
        {
            unread = [.. this.unread];
            index = applied;
            if (unread.Length > 0)
            {
                return null;
            }

            Invariant.Require(writing.IsEmpty, "rows of a replica are written by one at a time");
            writing = changing.ToImmutable();
            changing.Clear();
            Bytes = 0;
            return writing;
        }
    }

    public void EndWriting(ulong index)
    {
        lock (Gate)
        {
            writing = None;
            Volatile.Write(ref durableApplied, Math.Max(durableApplied, index));
        }
    }

    /// <summary>Called when the outcome of a write is unknown. The rows are written again, which does no harm.</summary>
    public void FailWriting()
    {
        lock (Gate)
        {
            foreach (var (key, value) in writing)
            {
                if (changing.TryAdd(key, value))
                {
                    Bytes += key.Length + (value?.Length ?? 0) + 64;
                }
            }

            writing = None;
        }
    }

    /// <summary>Called when a snapshot has replaced all rows.</summary>
    public void Replace(int generation, ulong index)
    {
        lock (Gate)
        {
            changing.Clear();
            writing = None;
            Bytes = 0;
            Generation = generation;
            Volatile.Write(ref applied, index);
            Volatile.Write(ref durableApplied, index);
        }
    }
}
