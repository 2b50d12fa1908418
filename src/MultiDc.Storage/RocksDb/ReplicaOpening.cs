namespace MultiDc.Storage;

/// <summary>
/// What the store knows about one opening of a replica. Only the committer uses the bounds of the log. The slot's gate guards what belongs
/// to the state. A fenced opening keeps its own values, which nobody uses any more.
/// </summary>
internal sealed class ReplicaOpening(ReplicaSlot slot, Epoch epoch, AppliedRowsBudget budget)
{
    private ulong applied;
    private ulong durableApplied;
    private uint generation;
    private BacklogBounds backlog = BacklogBounds.Empty(EntryId.Zero);

    public ReplicaSlot Slot { get; } = slot;

    public Epoch Epoch { get; } = epoch;

    /// <summary>The index of the last compacted entry. The log contains the entries after it, up to <see cref="LogLast"/>.</summary>
    public ulong LogStart { get; set; }

    public ulong LogLast { get; set; }

    /// <summary>The entries up to <see cref="LogStart"/> that are kept. Any thread may read it.</summary>
    public BacklogBounds Backlog
    {
        get => Volatile.Read(ref backlog);
        set => Volatile.Write(ref backlog, value);
    }

    /// <summary>The term of the entry at <see cref="LogStart"/>.</summary>
    public Term LogStartTerm { get; set; }

    /// <summary>The approximate size of the log. Never too small, because replaced entries are still counted.</summary>
    public long LogBytes { get; set; }

    /// <summary>The generation of the live rows. Changed only with the slot's gate and its lock for writing held.</summary>
    public uint Generation
    {
        get => Volatile.Read(ref generation);
        set => Volatile.Write(ref generation, value);
    }

    /// <summary>The generation for the next staged snapshot. No rows have it or a higher one.</summary>
    public uint NextGeneration { get; set; }

    /// <summary>The snapshot that is being received. Null if there is none.</summary>
    public RocksDbStagedSnapshot? Staged { get; set; }

    /// <summary>What the opening has read of its log. Null before that.</summary>
    public RecoveredLog? RecoveredLog { get; set; }

    /// <summary>Where RocksDB has only deleted rows. Guarded by the slot's lock for writing.</summary>
    public RowGaps Gaps { get; set; } = RowGaps.None;

    /// <summary>Applied rows that RocksDB does not have yet.</summary>
    public AppliedRows Rows { get; } = new(budget);

    public FetchedRows Fetched { get; } = new(budget.Fetched);

    /// <summary>The applied index of the rows in RocksDB. Guarded by the slot's lock for writing.</summary>
    public ulong Written { get; set; }

    /// <summary>Guarded by the queue of <see cref="AppliedRowsWriter"/>.</summary>
    public bool IsQueuedForWriting { get; set; }

    public ulong Applied
    {
        get => Volatile.Read(ref applied);
        set => Volatile.Write(ref applied, value);
    }

    public ulong DurableApplied => Volatile.Read(ref durableApplied);

    /// <summary>Called with the slot's gate held.</summary>
    public void RaiseDurableApplied(ulong index) => Volatile.Write(ref durableApplied, Math.Max(durableApplied, index));

    /// <summary>
    /// Subtracts the average size of <paramref name="entries"/> entries from <see cref="LogBytes"/>, and returns it. Called before the
    /// bounds change.
    /// </summary>
    public long TakeLogBytes(ulong entries)
    {
        var taken = (long)(LogBytes * ((double)entries / (LogLast - LogStart)));
        LogBytes -= taken;
        return taken;
    }

    /// <summary>Whether this opening has not ended, and no later one exists.</summary>
    public bool IsLatest => Slot.CurrentEpoch == Epoch.Value && !Slot.IsClosed;

    public void RequireLatest() => Slot.RequireLatest(Epoch);
}
