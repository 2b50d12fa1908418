using System.Runtime.InteropServices;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>Opens RocksDB with limits for its memory, and with strict checks of its files.</summary>
internal static class StoreDatabaseOptions
{
    public const string LogFamily = "log";
    public const string HardFamily = "hard";
    public const string StateFamily = "state";

    public static RocksDb Open(RocksDbReplicaStoreOptions options, Action<RocksDbException> backgroundFailed)
    {
        NativeHeap.ReturnLargeBuffersIfMemoryIsShort();
        var cache = Cache.CreateLru((ulong)options.CacheBytes);
        var families = new ColumnFamilies(Family(cache, options.WriteBufferBytes / 64))
        {
            { LogFamily, InsertedInOrder(Uncompressed(Family(cache, options.WriteBufferBytes / 2))) },
            { HardFamily, Family(cache, options.WriteBufferBytes / 16) },
            { StateFamily, ForRandomKeys(InsertedInOrder(Family(ForLookups(Tables(cache)), options.WriteBufferBytes / 2))) },
        };

        var database = new DbOptions()
            .SetCreateIfMissing()
            .SetCreateMissingColumnFamilies()
            .SetParanoidChecks()
            // Drops a torn record at the end, but refuses damage before it. The default silently drops everything after the damage.
            .SetWalRecoveryMode(Recovery.TolerateCorruptedTailRecords)
            .SetMaxTotalWalSize((ulong)options.MaxWalBytes)
            .SetMaxOpenFiles(options.MaxOpenFiles)
            // A long merge or flush must not hold up those of another family.
            .SetMaxBackgroundCompactions(Math.Clamp(Environment.ProcessorCount / 2, 2, 8))
            .SetMaxBackgroundFlushes(2)
            // Table files reach the disk while they are written. Otherwise a sync of the log can wait behind a whole file.
            .SetBytesPerSync(1024 * 1024)
            // Threads that wait to write sleep. If they spun, they would take processor time from the thread that writes.
            .SetEnableWriteThreadAdaptiveYield(false)
            .SetKeepLogFileNum(4)
            .SetMaxLogFileSize(4 * 1024 * 1024)
            .SetInfoLogLevel(InfoLogLevel.Warn)
            .SetStatsDumpPeriodSec(0);
        LimitWriteBuffers(database, cache, options.WriteBufferBytes);
        // The manifest then records the write-ahead logs and their lengths, so that a missing one is noticed.
        Native.Instance.rocksdb_options_set_track_and_verify_wals_in_manifest(database.Handle, 1);
        // The store flushes before it closes the database. After a failure there must be no other flush.
        Native.Instance.rocksdb_options_set_avoid_flush_during_shutdown(database.Handle, 1);
        BackgroundErrors.Listen(database, backgroundFailed);
        options.Configure?.Invoke(database);
        var opened = RocksDb.Open(database, options.Folder, families);
        GC.KeepAlive(cache);
        return opened;
    }

    /// <summary>The column families of a folder, except for RocksDB's own <c>default</c>.</summary>
    public static IEnumerable<string> FamiliesOf(string folder)
    {
        // Not RocksDb.ListColumnFamilies: on Windows it passes the path in the system's code page, and RocksDB expects UTF-8.
        var (options, path) = (new DbOptions(), Marshal.StringToCoTaskMemUTF8(folder));
        try
        {
            var list = Native.Instance.rocksdb_list_column_families(options.Handle, path, out var count);
            string[] names =
                [.. Enumerable.Range(0, (int)count).Select(i => Marshal.PtrToStringUTF8(Marshal.ReadIntPtr(list, i * IntPtr.Size))!)];
            Native.Instance.rocksdb_list_column_families_destroy(list, count);
            return names.Where(static name => name != "default");
        }
        finally
        {
            GC.KeepAlive(options);
            Marshal.FreeCoTaskMem(path);
        }
    }

    /// <summary>Opens a folder without changing it. RocksDB reads the write-ahead log into memory.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="upToDamage">True: drops a damaged record of the write-ahead log, and all after it, instead of refusing it.</param>
    public static RocksDb OpenReadOnly(string folder, bool upToDamage = false)
    {
        const int cacheBytes = 32 * 1024 * 1024;
        var cache = Cache.CreateLru(cacheBytes);
        var families = new ColumnFamilies(Family(cache, cacheBytes))
        {
            { LogFamily, Family(cache, cacheBytes) },
            { HardFamily, Family(cache, cacheBytes) },
            { StateFamily, Family(cache, cacheBytes) },
        };
        var database = new DbOptions()
            .SetParanoidChecks()
            .SetWalRecoveryMode(upToDamage ? Recovery.PointInTime : Recovery.TolerateCorruptedTailRecords)
            .SetMaxOpenFiles(512);

        // Has no effect if the manifest does not record the write-ahead logs.
        Native.Instance.rocksdb_options_set_track_and_verify_wals_in_manifest(database.Handle, 1);
        var opened = RocksDb.OpenReadOnly(database, folder, families, errIfLogFileExists: false);
        GC.KeepAlive(cache);
        return opened;
    }

    /// <summary>
    /// Limits the memtables of all families together, and counts them as part of the cache. So one number limits the memory of the store.
    /// </summary>
    private static void LimitWriteBuffers(DbOptions database, Cache cache, long bytes)
    {
        const byte allowStall = 0;
        var manager = Native.Instance.rocksdb_write_buffer_manager_create_with_cache((UIntPtr)bytes, cache.Handle, allowStall);
        Native.Instance.rocksdb_options_set_write_buffer_manager(database.Handle, manager);
        // The options have their own reference.
        Native.Instance.rocksdb_write_buffer_manager_destroy(manager);
    }

    /// <summary>
    /// The entries and rows of a slot are written in key order. With this option RocksDB begins the search for the place of a key at the
    /// last key of the same slot, which is much faster than a search among the keys of all slots.
    /// </summary>
    private static ColumnFamilyOptions InsertedInOrder(ColumnFamilyOptions family) =>
        With(family, $"memtable_insert_with_hint_prefix_extractor=fixed:{StoreKeys.SlotBytes}");

    /// <summary>
    /// Each file of level 0 overlaps the whole next level, so many are merged at once. A put of a new key looks for it everywhere, so the
    /// memtables have filters too.
    /// </summary>
    private static ColumnFamilyOptions ForRandomKeys(ColumnFamilyOptions family) => With(
        family, "level0_file_num_compaction_trigger=8;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02");

    private static ColumnFamilyOptions With(ColumnFamilyOptions family, string settings)
    {
        var text = Marshal.StringToCoTaskMemUTF8(settings);
        try
        {
            Native.Instance.rocksdb_get_options_from_string(family.Handle, text, family.Handle);
            return family;
        }
        finally
        {
            Marshal.FreeCoTaskMem(text);
        }
    }

    /// <summary>Entries are deleted soon, so their compression is not worth the processor time.</summary>
    private static ColumnFamilyOptions Uncompressed(ColumnFamilyOptions family) => family.SetCompression(Compression.No);

    /// <summary>
    /// Rows are looked up one by one, and may not fit into the cache. So filters and indexes are split into blocks, and all blocks are
    /// small. Otherwise a lookup that misses the cache loads the filter and the index of a whole file.
    /// </summary>
    private static BlockBasedTableOptions ForLookups(BlockBasedTableOptions tables)
    {
        Native.Instance.rocksdb_block_based_options_set_partition_filters(tables.Handle, 1);

        // In 10 bits for a key, a Ribbon filter errs a seventh as often as a Bloom filter. Level 0 gets the latter, which is built sooner.
        Native.Instance.rocksdb_block_based_options_set_filter_policy(
            tables.Handle, Native.Instance.rocksdb_filterpolicy_create_ribbon_hybrid(14, 1));

        // Level 0 can have many files, and pinned blocks would exceed the cache.
        tables.SetPinL0FilterAndIndexBlocksInCache(false);
        return tables.SetIndexType(BlockBasedTableIndexType.TwoLevelIndex).SetBlockSize(4 * 1024);
    }

    private static BlockBasedTableOptions Tables(Cache cache) => new BlockBasedTableOptions()
        .SetBlockCache(cache)
        .SetCacheIndexAndFilterBlocks(true)
        .SetPinL0FilterAndIndexBlocksInCache(true)
        .SetFilterPolicy(BloomFilterPolicy.Create(10, use_block_based_builder: false))
        .SetBlockSize(16 * 1024);

    private static ColumnFamilyOptions Family(Cache cache, long writeBufferBytes) => Family(Tables(cache), writeBufferBytes);

    private static ColumnFamilyOptions Family(BlockBasedTableOptions tables, long writeBufferBytes) => new ColumnFamilyOptions()
        .SetWriteBufferSize((ulong)writeBufferBytes)
        .SetMaxWriteBufferNumber(WritePressure.StopAtMemtables)
        .SetLevel0SlowdownWritesTrigger(WritePressure.DelayAtFiles)
        .SetLevel0StopWritesTrigger(WritePressure.StopAtFiles)
        // A merge needs this much free space beside its input.
        .SetMaxCompactionBytes(512 * 1024 * 1024)
        .SetCompression(Compression.Lz4)
        .SetLevelCompactionDynamicLevelBytes(true)
        .SetBlockBasedTableFactory(tables);
}
