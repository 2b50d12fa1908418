namespace MultiDc.Storage;

/// <summary>The rows of one opening of a replica.</summary>
internal sealed class RocksDbReplicaState(
    ReplicaOpening opening, StoreDatabase database, RocksDbStateWriter writer, AppliedRowsWriter rowsWriter, StateFlusher flusher,
    RowReclaimer reclaimer, StoreFailure failure, DiskReaders readers, StoreMetrics metrics) : IReplicaState
{
    // The cache has no rows of a replica that was just opened.
    private readonly CacheMisses misses = new(isCold: opening.Applied > 0);

    public LogIndex Applied => new(opening.Applied);

    public LogIndex DurableApplied => new(opening.DurableApplied);

    public bool ReadsFromDisk => misses.AreFrequent;

    /// <summary>For tests of what waits in memory.</summary>
    internal AppliedRows Rows => opening.Rows;

    private RowFetcher Fetcher => field ??= new(opening, database, readers, misses);

    public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Invariant.Require(applied > Applied, "an entry is applied once");
        Invariant.Require(applied.Value <= opening.LogLast, "what is applied is in the log, or a crash could not apply it again");
        using var lease = database.Enter();
        lock (opening.Slot.Gate)
        {
            opening.RequireLatest();
            writer.RequireTaking();
            try
            {
                opening.Fetched.Discard(batch, applied);
                opening.Rows.Add(batch);

                // In this order, so that a flush that begins after the new index can be seen contains these rows.
                flusher.MarkDirty(opening);
            }
            catch (OutOfMemoryException exception)
            {
                // A part of the batch is among the rows. It must never reach the disk.
                throw failure.Fail(exception);
            }

            opening.Applied = applied.Value;
            reclaimer.NoteFreed(batch.FreedBytes);

            // Checked after the new rows were added. Otherwise a replica that becomes idle would keep a large batch in memory.
            if (opening.Rows.IsFull && (opening.Rows.IsBudgetSpent || !rowsWriter.TryWrite(opening)))
            {
                WriteAppliedUnlessDiskIsFull();
            }
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask FlushAsync(CancellationToken cancellationToken = default) =>
        await flusher.FlushAsync().WaitAsync(cancellationToken).ConfigureAwait(false);

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!TryGet(key, isCachedOnly: true, out var value))
        {
            return new(GetFromDiskAsync(key));
        }

        // Otherwise the row may be in memory only because it was read ahead.
        if (!misses.AreFrequent)
        {
            misses.NoteHit();
        }

        return new(value);
    }

    public Task FetchAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes, LogIndex until) =>
        Fetcher.FetchAsync(keys, maxBytes, until);

    public Task ReadAheadAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes)
    {
        // Rows in memory need no other thread. After the first miss the readers get all the rest, so that no row is looked up in vain.
        List<ReadOnlyMemory<byte>>? rest = null;
        try
        {
            foreach (var key in keys)
            {
                if (rest is not null || !TryGet(key, isCachedOnly: true, out var value))
                {
                    (rest ??= []).Add(key);
                    continue;
                }

                misses.NoteHit();
                if ((maxBytes -= value?.Length ?? 0) <= 0)
                {
                    break;
                }
            }
        }
        catch (Exception exception) when (exception is FencedException or ObjectDisposedException)
        {
            // The opening has ended. Whoever needs the row gets the same exception.
        }

        return rest is null ? Task.CompletedTask : readers.ReadAheadAsync(rest, maxBytes, key => Get(key)?.Length ?? 0);
    }

    private Task<ReadOnlyMemory<byte>?> GetFromDiskAsync(ReadOnlyMemory<byte> key) => readers.ReadAsync(() => Get(key));

    private ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> key)
    {
        TryGet(key, isCachedOnly: false, out var value);
        if (value is not null)
        {
            misses.NoteRowOnDisk();
        }

        return value;
    }

    /// <summary>False if only memory may be read, and the row needs the disk.</summary>
    private bool TryGet(ReadOnlyMemory<byte> key, bool isCachedOnly, out ReadOnlyMemory<byte>? value)
    {
        while (true)
        {
            var generation = opening.Generation;
            if (opening.Rows.TryGet(key, out value) || opening.Fetched.TryGet(key, out value))
            {
                using var lease = database.Enter();
            }
            else
            {
                var stored = StoreKeys.Row(opening.Slot.Number, generation, key.Span);
                byte[]? bytes;
                if (!isCachedOnly)
                {
                    bytes = HardRecords.Get(database, database.State, stored, opening.Slot.Name);
                }
                else if (!database.TryGetCached(database.State, stored, out bytes))
                {
                    misses.NoteMiss();
                    return false;
                }

                value = bytes is null ? (ReadOnlyMemory<byte>?)null : bytes;
            }

            // Checked after the read, because a later opening or a snapshot may have dropped the generation meanwhile.
            opening.RequireLatest();
            if (opening.Generation == generation)
            {
                return true;
            }
        }
    }

    public IReplicaStateView OpenView()
    {
        lock (opening.Slot.Gate)
        lock (opening.Slot.Writing)
        {
            opening.RequireLatest();

            // On a full disk the view reads the rows from memory.
            var waiting = WriteAppliedUnlessDiskIsFull() ? [] : opening.Rows.InOrder();
            var written = opening.Written;
            return new RocksDbStateView(
                opening.Slot, opening.Generation, new LogIndex(opening.Applied), database, database.TakeSnapshot(), waiting,
                readers, metrics)
            {
                Gaps = opening.Gaps,
                FoundGap = gap => NoteGap(gap, written),
            };
        }
    }

    // What a view has found is still true if RocksDB has got no rows since. Otherwise the next scan finds it again.
    private void NoteGap(RowGap gap, ulong writtenThen)
    {
        if (opening.Slot.Writing.TryEnter())
        {
            try
            {
                opening.Gaps = opening.Written == writtenThen ? opening.Gaps.With(gap) : opening.Gaps;
            }
            finally
            {
                opening.Slot.Writing.Exit();
            }
        }
    }

    /// <summary>Called with the slot's gate held, and only for the latest opening.</summary>
    /// <returns>False if the disk is full. Then the rows stay in memory, and nothing is applied until there is space.</returns>
    private bool WriteAppliedUnlessDiskIsFull()
    {
        try
        {
            writer.WriteApplied(opening);
            return true;
        }
        catch (StoreFullException)
        {
            return false;
        }
    }

    /// <summary>
    /// Called before the opening ends, so that the next one need not apply the entries again. A failure loses nothing: the log has them.
    /// </summary>
    public void WriteAppliedIfPossible()
    {
        lock (opening.Slot.Gate)
        {
            if (!opening.IsLatest)
            {
                return;
            }

            try
            {
                writer.WriteApplied(opening);
            }
            catch (Exception exception) when (exception is StoreFullException or StoreFailedException or ObjectDisposedException)
            {
                writer.LogNotWritten(opening.Slot.Name, exception);
            }
        }
    }

    /// <summary>Called when the opening has ended.</summary>
    public void ForgetApplied()
    {
        lock (opening.Slot.Gate)
        lock (opening.Slot.Writing)
        {
            Invariant.Require(!opening.IsLatest, "rows that are applied are forgotten only when nobody may read or write them any more");
            opening.Rows.Clear();
            opening.Fetched.Clear();
        }
    }

    public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        writer.RequireSpace();
        lock (opening.Slot.Gate)
        {
            opening.RequireLatest();
            if (opening.Staged is { } before)
            {
                writer.DropGenerations(opening.Slot.Number, before.Generation, before.Generation);
            }

            opening.Staged = new RocksDbStagedSnapshot(opening, opening.NextGeneration++, snapshot, writer);
            return ValueTask.FromResult<IStagedSnapshot>(opening.Staged);
        }
    }
}
