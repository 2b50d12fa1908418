namespace MultiDc.Storage;

/// <summary>Looks up the <see cref="FetchedRows"/> of one opening on the store's read threads, several in each call of RocksDB.</summary>
internal sealed class RowFetcher(ReplicaOpening opening, StoreDatabase database, DiskReaders readers, CacheMisses misses)
{
    /// <summary>Larger jobs cost less for each row, but give the disk fewer reads at once.</summary>
    public const int RowsOfJob = 16;

    private const int MaxBytesOfLookup = 512 * 1024;

    // RocksDB holds all rows of a call in memory at once. So rows are looked up together only while all previous ones were small.
    private volatile bool hasLookedUp;
    private volatile bool hasLargeRows;

    /// <inheritdoc cref="IReplicaState.FetchAsync"/>
    public Task FetchAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes, LogIndex until)
    {
        ReadOnlyMemory<byte>[] wanted = [.. keys];
        List<FetchedRows.Row> rows;
        uint generation;
        lock (opening.Slot.Gate)
        {
            if (!opening.IsLatest)
            {
                return Task.CompletedTask;
            }

            generation = opening.Generation;
            rows = opening.Fetched.Register(wanted.Where(key => !opening.Rows.TryGet(key, out _)), until);
        }

        misses.NoteHits(wanted.Length - rows.Count);
        if (rows.Count == 0)
        {
            return Task.CompletedTask;
        }

        // Neighbors share files, and blocks of filters and indexes.
        rows.Sort(static (x, y) => x.Key.Span.SequenceCompareTo(y.Key.Span));
        var readBytes = 0L;
        return readers.RunAheadAsync([.. rows.Chunk(RowsOfJob)], part =>
        {
            var rest = part.AsSpan();
            while (!rest.IsEmpty && Interlocked.Read(ref readBytes) < maxBytes)
            {
                var count = hasLookedUp && !hasLargeRows ? rest.Length : 1;
                Interlocked.Add(ref readBytes, LookUp(rest[..count], generation));
                rest = rest[count..];
            }
        });
    }

    // Returns the size of the values.
    private long LookUp(ReadOnlySpan<FetchedRows.Row> rows, uint generation)
    {
        var keys = new byte[rows.Length][];
        for (var i = 0; i < rows.Length; i++)
        {
            keys[i] = StoreKeys.Row(opening.Slot.Number, generation, rows[i].Key.Span);
        }

        var (values, bytes, hasReadFile) = database.GetMany(database.State, keys, MaxBytesOfLookup);
        if (bytes > MaxBytesOfLookup / RowsOfJob * rows.Length)
        {
            hasLargeRows = true;
        }

        // Without values, the state machine looks the rows up itself. It finds them in RocksDB's cache, or gets the error.
        for (var i = 0; i < values.Length; i++)
        {
            opening.Fetched.Fill(rows[i], values[i]);
        }

        hasLookedUp = true;
        misses.NoteHits(rows.Length);
        if (hasReadFile && bytes > 0)
        {
            misses.NoteRowOnDisk();
        }
        else if (hasReadFile)
        {
            misses.NoteMiss();
        }

        return bytes;
    }
}
