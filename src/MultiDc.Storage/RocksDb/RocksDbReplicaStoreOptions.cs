using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>How to open a <see cref="RocksDbReplicaStore"/>.</summary>
public sealed record RocksDbReplicaStoreOptions
{
    private const long MiB = 1024 * 1024;

    private readonly long? writeBufferBytes;
    private readonly long? minFreeBytes;
    private readonly long? resumeFreeBytes;

    /// <summary>The data folder. Created if it does not exist. Only one process can use it at a time. Required.</summary>
    public required string Folder { get; init; }

    /// <summary>The system to which the store belongs. The folder of another cluster is refused. Required.</summary>
    public required string ClusterId { get; init; }

    /// <summary>
    /// Below this much free space, in bytes, writes are refused with <see cref="StoreFullException"/>. Default 64 MiB. Unless this or
    /// <see cref="ResumeFreeBytes"/> is set, it grows to a quarter of the store's tables, at most to 2 GiB and to a 20th of the disk.
    /// </summary>
    /// <remarks>The store needs this reserve while it is read-only: it still applies, flushes and compacts what it has.</remarks>
    public long MinFreeBytes
    {
        get => minFreeBytes ?? 64 * MiB;
        init => minFreeBytes = value;
    }

    /// <summary>
    /// With this much free space, in bytes, writes are accepted again. Must be greater than <see cref="MinFreeBytes"/>. Default 96 MiB,
    /// and as much more as that has grown.
    /// </summary>
    public long ResumeFreeBytes
    {
        get => resumeFreeBytes ?? 96 * MiB;
        init => resumeFreeBytes = value;
    }

    /// <summary>These options with a fixed reserve. Writes are accepted again 32 MiB above it.</summary>
    /// <param name="bytes">The value of <see cref="MinFreeBytes"/>. Zero changes nothing.</param>
    public RocksDbReplicaStoreOptions WithReserve(long bytes) =>
        bytes == 0 ? this : this with { MinFreeBytes = bytes, ResumeFreeBytes = bytes + (32 * MiB) };

    /// <summary>The free space below which writes are refused. A compaction writes its new files before it deletes the old ones.</summary>
    internal long ReserveBytesFor(long tableBytes, long diskBytes) => minFreeBytes is null && resumeFreeBytes is null
        ? Math.Clamp(Math.Min(tableBytes / 4, diskBytes / 20), MinFreeBytes, 2048 * MiB)
        : MinFreeBytes;

    /// <summary>How often the free space is checked while nothing is written. Default 1 s.</summary>
    public TimeSpan FreeSpaceInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the free space for this store in bytes. Default: what the file system of the folder reports for this user.
    /// </summary>
    public Func<long>? FreeSpaceProbe { get; init; }

    /// <summary>
    /// Memory for blocks read from disk, including <see cref="WriteBufferBytes"/>, in bytes. Default: an eighth of the heap's limit,
    /// at most 1 GiB.
    /// </summary>
    /// <remarks>
    /// The C library keeps freed blocks beyond this size, until the silo makes it return them. The page cache of the system holds most of
    /// the other blocks.
    /// </remarks>
    public long CacheBytes { get; init; } = ProcessLimits.PartOfHeap(8, mostMiB: 1024);

    /// <summary>
    /// Memory for rows and entries that are not in table files yet, in bytes. Part of <see cref="CacheBytes"/>. Default: half of that,
    /// at most 64 MiB.
    /// </summary>
    public long WriteBufferBytes
    {
        get => writeBufferBytes ?? Math.Clamp(CacheBytes / 2, MiB, 64 * MiB);
        init => writeBufferBytes = value;
    }

    /// <summary>
    /// Memory for applied rows that RocksDB does not have yet, of all replicas together, in bytes. When three quarters of it are used,
    /// replicas with more than 32 KiB hand their rows over. The store uses as much again for rows that were handed over recently, because a
    /// write reads the row that it replaces, and half as much for rows that it has fetched for such writes.
    /// Not part of <see cref="CacheBytes"/>. Default: a 48th of the heap's limit, at most 16 MiB.
    /// </summary>
    public long MaxAppliedBytes { get; init; } = ProcessLimits.PartOfHeap(48, mostMiB: 16);

    /// <summary>
    /// Memory for the log entries that all openings read, in bytes. Beyond it, an opening compacts what is applied. Default: a sixth of the
    /// heap's limit.
    /// </summary>
    public long MaxRecoveredBytes { get; init; } = ProcessLimits.HeapBytes / 6;

    /// <summary>
    /// The size of the write-ahead logs, in bytes, at which RocksDB writes their contents to table files and deletes them. Default 256 MiB.
    /// </summary>
    public long MaxWalBytes { get; init; } = 256 * MiB;

    /// <summary>
    /// The size of compacted log entries, in bytes, at which the store frees their disk space. Default 64 MiB.
    /// </summary>
    public long ReclaimLogBytes { get; init; } = 64 * MiB;

    /// <summary>The least time between two runs of <see cref="LogReclaimer"/>, unless the disk is short.</summary>
    internal TimeSpan ReclaimLogPause { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The size of deleted rows, in bytes, at which the store frees their disk space, if they are also a quarter of all rows.
    /// Default 16 MiB.
    /// </summary>
    public long ReclaimRowBytes { get; init; } = 16 * MiB;

    /// <summary>How often the store looks whether to free the space of deleted rows. Default 10 s.</summary>
    public TimeSpan ReclaimRowsInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How many files RocksDB keeps open at most. Default: an eighth of the process's limit, from 32 to 512, or a 32nd up to 4,096.
    /// </summary>
    public int MaxOpenFiles { get; init; } = ProcessLimits.TableFilesOf(ProcessLimits.OpenFiles);

    /// <summary>
    /// How many writes can wait for the committer, and as many again for a sync. Further callers wait in turn until there is room. Default
    /// 8,192.
    /// </summary>
    public int MaxQueuedWrites { get; init; } = 8192;

    /// <summary>The size, in bytes, at which a batch takes no further write. Default 8 MiB.</summary>
    public long MaxBatchBytes { get; init; } = 8 * MiB;

    /// <summary>Called before each batch is written, with the number of its writes. Tests block it or let it fail.</summary>
    internal Action<int>? BeforeCommit { get; init; }

    /// <summary>Called before each sync of written batches. Tests block it or let it fail.</summary>
    internal Action? BeforeSync { get; init; }

    /// <summary>Called as a part of each flush that a write waits for. The playground blocks it to imitate a slow disk.</summary>
    internal Action? DuringFlush { get; init; }

    /// <summary>Called before each flush of applied rows, when the flush knows which rows it contains. Tests block it.</summary>
    internal Action? BeforeStateFlush { get; init; }

    /// <summary>Called before <see cref="AppliedRowsWriter"/> hands rows to RocksDB. Tests block it.</summary>
    internal Action? BeforeRowsWrite { get; init; }

    /// <summary>Called before each job of <see cref="DiskReaders"/>. Tests block it.</summary>
    internal Action? BeforeDiskRead { get; init; }

    /// <summary>Called with RocksDB's own options before it opens. Tests turn on its statistics.</summary>
    internal Action<DbOptions>? Configure { get; init; }

    /// <summary>Throws <see cref="ArgumentException"/> for the first invalid value.</summary>
    public void Validate()
    {
        Check(!string.IsNullOrWhiteSpace(Folder), nameof(Folder), "names the data folder");
        Check(!string.IsNullOrWhiteSpace(ClusterId) && ClusterId.Length <= 256, nameof(ClusterId), "has 1 to 256 characters");
        Check(MinFreeBytes >= 0, nameof(MinFreeBytes), "is not negative");
        Check(ResumeFreeBytes > MinFreeBytes, nameof(ResumeFreeBytes), $"is greater than {nameof(MinFreeBytes)}");
        Check(FreeSpaceInterval > TimeSpan.Zero, nameof(FreeSpaceInterval), "is positive");
        Check(CacheBytes >= MiB, nameof(CacheBytes), "is at least 1 MiB");
        Check(WriteBufferBytes >= MiB && WriteBufferBytes <= CacheBytes, nameof(WriteBufferBytes), $"is 1 MiB to {nameof(CacheBytes)}");
        Check(MaxAppliedBytes >= 1, nameof(MaxAppliedBytes), "is at least 1");
        Check(MaxWalBytes >= MiB, nameof(MaxWalBytes), "is at least 1 MiB");
        Check(ReclaimLogBytes >= 1, nameof(ReclaimLogBytes), "is at least 1");
        Check(MaxRecoveredBytes >= 0, nameof(MaxRecoveredBytes), "is not negative");
        Check(ReclaimRowBytes >= 1, nameof(ReclaimRowBytes), "is at least 1");
        Check(ReclaimRowsInterval > TimeSpan.Zero, nameof(ReclaimRowsInterval), "is positive");
        Check(MaxOpenFiles >= 16, nameof(MaxOpenFiles), "is at least 16");
        Check(MaxQueuedWrites >= 1, nameof(MaxQueuedWrites), "is at least 1");
        Check(MaxBatchBytes >= 1, nameof(MaxBatchBytes), "is at least 1");
    }

    private static void Check(bool valid, string property, string rule)
    {
        if (!valid)
        {
            throw new ArgumentException($"{nameof(RocksDbReplicaStoreOptions)}.{property} must be such that it {rule}.", property);
        }
    }
}
