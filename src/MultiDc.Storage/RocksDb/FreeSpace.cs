using Microsoft.Extensions.Logging;

namespace MultiDc.Storage;

/// <summary>
/// Refuses writes before the disk is full, because RocksDB may have to be reopened after it met a full disk. Writes are refused below
/// one limit, and accepted again above a higher one, so that the store does not switch back and forth.
/// </summary>
internal sealed class FreeSpace(RocksDbReplicaStoreOptions options, TimeProvider time, ILogger logger)
{
    /// <summary>A disk that was not measured for so many periods does not answer.</summary>
    private const int SilentPeriods = 10;

    private readonly Func<long> probe = options.FreeSpaceProbe ?? (() => DriveOf(options).AvailableFreeSpace);
    private readonly Lock gate = new();
    private bool full;
    private bool databaseFull;
    private Func<bool>? databaseRecovers;
    private Exception? probeFailure;
    private volatile Disk? measured;
    private int isMeasuring;
    private Func<long>? tableBytes;
    private long reserveBytes = options.MinFreeBytes;

    private sealed record Disk(long Free, long Size, long At);

    /// <summary>Writes are refused below this much free space.</summary>
    public long ReserveBytes => Volatile.Read(ref reserveBytes);

    /// <summary>They are accepted again from this much on.</summary>
    public long ResumeBytes => ReserveBytes - options.MinFreeBytes + options.ResumeFreeBytes;

    public bool IsFull => Volatile.Read(ref full) || IsDatabaseFull;

    /// <summary>Whether RocksDB waits for space. A write would wait too.</summary>
    public bool IsDatabaseFull => Volatile.Read(ref databaseFull);

    /// <summary>
    /// Called when RocksDB has met a full disk, because another program has used up the reserve. RocksDB then waits for space by itself.
    /// The disk counts as full until the function of <see cref="WatchDatabase"/> returns true.
    /// </summary>
    public void NoteDatabaseFull() => Volatile.Write(ref databaseFull, true);

    /// <summary>Sets the functions that return whether RocksDB accepts writes again, and the size of its tables.</summary>
    public void WatchDatabase(Func<bool> recovers, Func<long> tables) => (databaseRecovers, tableBytes) = (recovers, tables);

    /// <summary>Whether RocksDB reports that the disk is full. Its errors differ only in their texts.</summary>
    public static bool IsNoSpace(Exception exception) => exception.Message.Contains("No space left on device", StringComparison.Ordinal);

    /// <summary>Checks the free space. Returns true if writes must be refused.</summary>
    public bool Look()
    {
        lock (gate)
        {
            if (TryProbe() is not { } free)
            {
                Volatile.Write(ref full, true);
            }
            else if (!full && (free < ReserveBytes || Volatile.Read(ref databaseFull)))
            {
                Volatile.Write(ref full, true);
                StoreLog.Full(logger, options.Folder, free, ReserveBytes);
            }
            else if (full && free >= ResumeBytes && DatabaseTakesWrites())
            {
                Volatile.Write(ref full, false);
                StoreLog.SpaceReturned(logger, options.Folder, free);
            }

            return full;
        }
    }

    /// <summary>
    /// The free space and the size of the disk, in bytes, as last measured. Never waits for the disk. Null if they cannot
    /// be read, or if the disk does not answer: <see cref="Look"/> logs why.
    /// </summary>
    public (long Free, long Size)? Measured =>
        measured is { } last && time.GetElapsedTime(last.At) < SilentPeriods * options.FreeSpaceInterval ? (last.Free, last.Size) : null;

    /// <summary>Measures the disk for <see cref="Measured"/>.</summary>
    public void Measure()
    {
        try
        {
            var disk = new Disk(probe(), DriveOf(options).TotalSize, time.GetTimestamp());
            Volatile.Write(ref reserveBytes, options.ReserveBytesFor(tableBytes?.Invoke() ?? 0, disk.Size));
            measured = disk;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            measured = null;
        }
    }

    /// <summary>For the timer: checks and measures the disk, unless an earlier call still waits for it.</summary>
    public void LookAndMeasure()
    {
        // Otherwise every tick would take another thread while the disk hangs.
        if (Interlocked.Exchange(ref isMeasuring, 1) == 0)
        {
            try
            {
                Look();
                Measure();
            }
            finally
            {
                Volatile.Write(ref isMeasuring, 0);
            }
        }
    }

    public StoreFullException Exception() => new(
        $"the store in {options.Folder} has too little free space; writes are taken again from {ResumeBytes} bytes on",
        probeFailure);

    // On Windows, DriveInfo refuses a relative path.
    private static DriveInfo DriveOf(RocksDbReplicaStoreOptions options) => new(Path.GetFullPath(options.Folder));

    private bool DatabaseTakesWrites()
    {
        if (Volatile.Read(ref databaseFull))
        {
            // Reset before the question, so that an error during the question is not lost.
            Volatile.Write(ref databaseFull, false);
            if (databaseRecovers?.Invoke() == false)
            {
                NoteDatabaseFull();
            }
        }

        return !Volatile.Read(ref databaseFull);
    }

    private long? TryProbe()
    {
        try
        {
            var free = probe();
            probeFailure = null;
            return free;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (probeFailure is null)
            {
                StoreLog.ProbeFailed(logger, exception, options.Folder);
            }

            probeFailure = exception;
            return null;
        }
    }
}
