using System.Runtime.InteropServices;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// The native database and its three column families. Writes to <c>hard</c> and <c>log</c> go to the write-ahead log and are synced. Writes
/// to <c>state</c> do not, and LAYOUT.md explains why this is safe. All methods throw <see cref="RocksDbException"/> for errors of the
/// database, and <see cref="ObjectDisposedException"/> when it is closed.
/// </summary>
internal sealed partial class StoreDatabase
{
    // ReadTier, as rocksdb/options.h has it: a read fails if it needs a file.
    private const int BlockCacheTier = 1;

    private readonly RocksDb database;
    private readonly ReadOptions cachedOnly = CachedOnly(new());
    private readonly WriteOptions synced = new WriteOptions().SetSync(true);
    private readonly WriteOptions logged = new();
    private readonly WriteOptions unlogged = new WriteOptions().DisableWal(1);
    private readonly FlushOptions waitForFlush = new FlushOptions().SetWaitForFlush(true);
    private readonly OperationGate gate = new();
    private readonly Lock snapshotsGate = new();
    private readonly HashSet<Snapshot> snapshots = [];
    private ulong loggedSequence;

    public StoreDatabase(RocksDb database)
    {
        this.database = database;
        Log = new Family(database.GetColumnFamily(StoreDatabaseOptions.LogFamily), StoreDatabaseOptions.LogFamily);
        Hard = new Family(database.GetColumnFamily(StoreDatabaseOptions.HardFamily), StoreDatabaseOptions.HardFamily);
        State = new Family(database.GetColumnFamily(StoreDatabaseOptions.StateFamily), StoreDatabaseOptions.StateFamily);
    }

    public Family Log { get; }

    public Family Hard { get; }

    public Family State { get; }

    /// <summary>How much has gone to the write-ahead log since the database was opened.</summary>
    public long LoggedBytes { get; private set; }

    /// <summary>Is told what has become durable. Set once, before the store is used. The database closes it.</summary>
    public StoreMarkWriter? Mark { get; set; }

    /// <summary>Keeps the database open until the lease is disposed.</summary>
    public OperationGate.Lease Enter() => gate.Enter();

    /// <summary>
    /// Writes to <see cref="Log"/> and <see cref="Hard"/>. Returns when the batch is durable. Nobody can read it before.
    /// </summary>
    public void WriteSynced(WriteBatch batch)
    {
        using var lease = gate.Enter();
        var sequence = WriteToLog(batch, synced);
        Mark?.NoteSynced(sequence);
    }

    /// <summary>
    /// Writes to <see cref="Log"/> and <see cref="Hard"/>. The batch can be read at once, and is durable after <see cref="SyncLog"/>.
    /// RocksDB takes one write at a time. So during a synced write all other writes would wait for the disk, even those of applied rows.
    /// </summary>
    public void WriteLogged(WriteBatch batch)
    {
        using var lease = gate.Enter();
        WriteToLog(batch, logged);
    }

    /// <summary>Syncs the write-ahead log. Returns when all earlier writes to it are durable.</summary>
    public void SyncLog()
    {
        using var lease = gate.Enter();
        var sequence = Volatile.Read(ref loggedSequence);
        Native.Instance.rocksdb_flush_wal(database.Handle, sync: 1);
        Mark?.NoteSynced(sequence);
    }

    /// <summary>Writes to <see cref="State"/>, atomically, but only in memory.</summary>
    public void WriteUnlogged(WriteBatch batch)
    {
        using var lease = gate.Enter();
        database.Write(batch, unlogged);
    }

    /// <summary>Returns when all earlier writes to <see cref="State"/> are durable.</summary>
    public void FlushState()
    {
        using var lease = gate.Enter();
        Native.Instance.rocksdb_flush_cf(database.Handle, waitForFlush.Handle, State.Handle.Handle);
        Mark?.NoteManifest();
    }

    /// <summary>
    /// Writes the contents of <see cref="Log"/> and <see cref="Hard"/> to table files, so that RocksDB can delete old write-ahead logs.
    /// </summary>
    public void FlushLogs()
    {
        using var lease = gate.Enter();
        Native.Instance.rocksdb_flush_cf(database.Handle, waitForFlush.Handle, Log.Handle.Handle);
        Native.Instance.rocksdb_flush_cf(database.Handle, waitForFlush.Handle, Hard.Handle.Handle);
        Mark?.NoteManifest();
    }

    /// <summary>
    /// Rewrites the table files of <see cref="Log"/> without deleted data. Other calls can read and write meanwhile. Closing the database
    /// cancels it. Its errors are reported as background errors. It leaves the files within large backlogs alone.
    /// </summary>
    public void CompactLog()
    {
        using var lease = gate.Enter();
        foreach (var (from, to) in Backlogs.RangesToCompact())
        {
            database.CompactRange(from, to, Log.Handle);
        }
    }

    /// <summary>
    /// Like <see cref="CompactLog"/>, for the keys of <see cref="State"/> from <paramref name="from"/> up to <paramref name="to"/>.
    /// </summary>
    public void CompactState(byte[] from, byte[] to)
    {
        using var lease = gate.Enter();
        database.CompactRange(from, to, State.Handle);
    }

    /// <summary>Like <see cref="CompactLog"/>, for a range of a family with both its ends. Null: no end.</summary>
    public unsafe void Rewrite(Family family, byte[]? first, byte[]? last)
    {
        // Also the last level: RocksDB moves a file there as it is, if it overlaps no other.
        const byte forceOptimized = 3;
        using var lease = gate.Enter();
        var options = Native.Instance.rocksdb_compactoptions_create();
        try
        {
            Native.Instance.rocksdb_compactoptions_set_bottommost_level_compaction(options, forceOptimized);
            fixed (byte* start = first, end = last)
            {
                var (startBytes, endBytes) = ((nuint)(first?.Length ?? 0), (nuint)(last?.Length ?? 0));
                Native.Instance.rocksdb_compact_range_cf_opt(
                    database.Handle, family.Handle.Handle, options, (nint)start, startBytes, (nint)end, endBytes);
            }
        }
        finally
        {
            Native.Instance.rocksdb_compactoptions_destroy(options);
        }
    }

    /// <summary>The table files of a family, in the order of their last keys.</summary>
    public List<TableFile> ListFiles(Family family)
    {
        using var lease = gate.Enter();
        var (native, found) = (Native.Instance, new List<TableFile>());
        var files = native.rocksdb_livefiles(database.Handle);
        try
        {
            for (var i = 0; i < native.rocksdb_livefiles_count(files); i++)
            {
                if (Marshal.PtrToStringUTF8(native.rocksdb_livefiles_column_family_name(files, i)) == family.Name)
                {
                    var first = Copy(native.rocksdb_livefiles_smallestkey(files, i, out var firstBytes), (int)firstBytes);
                    var last = Copy(native.rocksdb_livefiles_largestkey(files, i, out var lastBytes), (int)lastBytes);
                    var isMerged = native.rocksdb_livefiles_largest_seqno(files, i) == 0;
                    found.Add(new(first, last, (long)native.rocksdb_livefiles_size(files, i), isMerged));
                }
            }
        }
        finally
        {
            native.rocksdb_livefiles_destroy(files);
        }

        found.Sort(static (x, y) => x.LastKey.AsSpan().SequenceCompareTo(y.LastKey));
        return found;

        static byte[] Copy(IntPtr key, int length)
        {
            var bytes = new byte[length];
            Marshal.Copy(key, bytes, 0, length);
            return bytes;
        }
    }

    /// <summary>Starts a new manifest. The old one names the first and the last key of every file that there has been.</summary>
    public void ReplaceManifest()
    {
        using var lease = gate.Enter();

        // RocksDB has no call for this, but replaces a manifest that is too long when it next writes to it. A flush does, if it has a key.
        try
        {
            LimitManifest(bytes: "1", growthPercent: "0");
            database.Remove(StoreKeys.Unused, Hard.Handle, unlogged);
            Native.Instance.rocksdb_flush_cf(database.Handle, waitForFlush.Handle, Hard.Handle.Handle);
        }
        finally
        {
            // RocksDB's defaults.
            LimitManifest(bytes: "1073741824", growthPercent: "500");
        }

        Mark?.NoteManifest();

        void LimitManifest(string bytes, string growthPercent)
        {
            string[] names = ["max_manifest_file_size", "max_manifest_space_amp_pct"], values = [bytes, growthPercent];
            Native.Instance.rocksdb_set_db_options(database.Handle, names.Length, names, values);
        }
    }

    /// <summary>Changes one of RocksDB's options. For tests.</summary>
    public void Change(Family family, string option, string value)
    {
        using var lease = gate.Enter();
        string[] names = [option], values = [value];
        Native.Instance.rocksdb_set_options_cf(database.Handle, family.Handle.Handle, 1, names, values);
    }

    /// <summary>Reads one of RocksDB's properties.</summary>
    public string Describe(Family family, string property)
    {
        using var lease = gate.Enter();
        return database.GetProperty(property, family.Handle);
    }

    /// <summary>The size of the table files of <see cref="State"/>.</summary>
    public long StateFileBytes()
    {
        using var lease = gate.Enter();
        var bytes = database.GetProperty("rocksdb.live-sst-files-size", State.Handle);
        return long.Parse(bytes, System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>The native memory that RocksDB counts. Its cache contains the memtables. Null if the database is closed.</summary>
    public long? MemoryBytes()
    {
        try
        {
            using var lease = gate.Enter();
            const string readers = "rocksdb.estimate-table-readers-mem";
            return BytesOf("rocksdb.block-cache-usage", State) + BytesOf(readers, State) + BytesOf(readers, Log) + BytesOf(readers, Hard);
        }
        catch (ObjectDisposedException)
        {
            // Metrics are also read while the store closes.
            return null;
        }

        long BytesOf(string property, Family family) =>
            long.Parse(database.GetProperty(property, family.Handle), System.Globalization.CultureInfo.InvariantCulture);
    }

    public byte[]? Get(Family family, ReadOnlySpan<byte> key, ReadOptions? at = null)
    {
        using var lease = gate.Enter();
        var value = database.Get(key, family.Handle, at);

        // If the managed options were collected during the call, the native ones would be freed.
        GC.KeepAlive(at);
        return value;
    }

    /// <summary>Like <see cref="Get"/>, but reads no file. False if it would have to, or if anything fails: then ask that method.</summary>
    public bool TryGetCached(Family family, ReadOnlySpan<byte> key, out byte[]? value)
    {
        using var lease = gate.Enter();
        value = Native.Instance.rocksdb_get(database.Handle, cachedOnly.Handle, key, out var error, family.Handle);

        // Earlier versions of RocksDB have reported a missing block as an empty value.
        return IsNone(error) && value is not [];
    }

    /// <summary>The first key at or after <paramref name="key"/>. Null if there is none.</summary>
    public byte[]? FirstKeyFrom(Family family, byte[] key)
    {
        using var lease = gate.Enter();
        using var iterator = database.NewIterator(family.Handle);
        iterator.Seek(key);
        return Checked(iterator) ? iterator.Key() : null;
    }

    /// <summary>The last key at or before <paramref name="key"/>. Null if there is none.</summary>
    public byte[]? LastKeyTo(Family family, byte[] key)
    {
        using var lease = gate.Enter();
        using var iterator = database.NewIterator(family.Handle);
        iterator.SeekForPrev(key);
        return Checked(iterator) ? iterator.Key() : null;
    }

    /// <summary>
    /// Calls <paramref name="row"/> for the rows from <paramref name="from"/> (inclusive) to <paramref name="to"/> (exclusive), in key
    /// order, until it returns false. Holds no native object afterwards, so a reader can stop anywhere.
    /// </summary>
    public void Read(Family family, byte[] from, byte[] to, Snapshot at, Func<byte[], byte[], bool> row) =>
        TryRead(family, from, to, at, isBackwards: false, isCachedOnly: false, row);

    /// <summary>
    /// Like <see cref="Read"/>, in either direction. With <paramref name="isCachedOnly"/> it returns false before the first row for which
    /// it would have to read a file, or at which anything fails.
    /// </summary>
    public bool TryRead(
        Family family, byte[] from, byte[] to, Snapshot at, bool isBackwards, bool isCachedOnly, Func<byte[], byte[], bool> row,
        bool fillsCache = true)
    {
        using var lease = gate.Enter();
        var options = (isCachedOnly ? CachedOnly(new()) : new()).SetSnapshot(at).SetIterateUpperBound(to).SetFillCache(fillsCache);
        try
        {
            using var iterator = database.NewIterator(family.Handle, isBackwards ? options.SetIterateLowerBound(from) : options);
            for (_ = isBackwards ? iterator.SeekToLast() : iterator.Seek(from);
                isCachedOnly ? iterator.Valid() : Checked(iterator);
                _ = isBackwards ? iterator.Prev() : iterator.Next())
            {
                if (!row(iterator.Key(), iterator.Value()))
                {
                    return true;
                }
            }

            Native.Instance.rocksdb_iter_get_error(iterator.Handle, out var error);
            return IsNone(error);
        }
        finally
        {
            // The native iterator uses the native options in every step. The managed options could be collected before its last step, which
            // would free the native ones.
            GC.KeepAlive(options);
        }
    }

    public Snapshot TakeSnapshot()
    {
        using var lease = gate.Enter();
        lock (snapshotsGate)
        {
            var snapshot = database.CreateSnapshot();
            snapshots.Add(snapshot);
            return snapshot;
        }
    }

    /// <summary>Releases the snapshot, unless the database was closed.</summary>
    public void Release(Snapshot snapshot)
    {
        lock (snapshotsGate)
        {
            if (snapshots.Remove(snapshot))
            {
                snapshot.Dispose();
            }
        }
    }

    /// <summary>The snapshots that are not released yet. RocksDB keeps every row that one of them can see.</summary>
    public Snapshot[] ListSnapshots()
    {
        lock (snapshotsGate)
        {
            return [.. snapshots];
        }
    }

    /// <summary>Prevents the deletion of files until the result is disposed, so that the folder can be copied.</summary>
    public IDisposable KeepFiles()
    {
        using var lease = gate.Enter();
        database.DisableFileDeletions();
        return new KeptFiles(this);
    }

    /// <summary>Waits for the current calls, releases the snapshots of open views, and closes the database.</summary>
    public async Task CloseAsync()
    {
        var drained = gate.CloseAsync();
        Native.Instance.rocksdb_disable_manual_compaction(database.Handle);
        await drained.ConfigureAwait(false);
        lock (snapshotsGate)
        {
            foreach (var snapshot in snapshots)
            {
                snapshot.Dispose();
            }

            snapshots.Clear();
        }

        database.Dispose();
        Mark?.NoteManifest();
        Mark?.Dispose();
    }

    /// <summary>
    /// Returns a sequence number that the write-ahead log has reached. RocksDB's latest one will not do: rows get numbers too.
    /// </summary>
    private ulong WriteToLog(WriteBatch batch, WriteOptions options)
    {
        var sequence = batch.Count() > 0 ? database.GetLatestSequenceNumber() + 1 : Volatile.Read(ref loggedSequence);
        database.Write(batch, options);
        Volatile.Write(ref loggedSequence, sequence);
        Native.Instance.rocksdb_writebatch_data(batch.Handle, out var bytes);
        LoggedBytes += (long)bytes;
        return sequence;
    }

    /// <summary>
    /// Whether the iterator is at a row. The native iterator ends after the last row, and also before a row that it cannot read. Throws in
    /// the second case.
    /// </summary>
    private static bool Checked(Iterator iterator)
    {
        if (iterator.Valid())
        {
            return true;
        }

        Native.Instance.rocksdb_iter_get_error(iterator.Handle);
        return false;
    }

    private static ReadOptions CachedOnly(ReadOptions options)
    {
        Native.Instance.rocksdb_readoptions_set_read_tier(options.Handle, BlockCacheTier);
        return options;
    }

    // Frees the text of an error. An exception would cost more than the read from the file.
    private static bool IsNone(IntPtr error)
    {
        if (error != IntPtr.Zero)
        {
            Native.Instance.rocksdb_free(error);
        }

        return error == IntPtr.Zero;
    }

    private sealed class KeptFiles(StoreDatabase owner) : IDisposable
    {
        public void Dispose()
        {
            using var lease = owner.gate.Enter();
            owner.database.EnableFileDeletions();
        }
    }

    /// <summary>A column family, and its name for error messages.</summary>
    public sealed record Family(ColumnFamilyHandle Handle, string Name);
}
