using MultiDc.Routing;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Knows whether the silo's store is busy, and admits writes at the rate that the store can take. Any thread may use it.
/// </summary>
/// <param name="measure">Asks the store.</param>
/// <param name="time">The clock.</param>
internal sealed class SiloLoad(Func<StoreLoad> measure, TimeProvider time)
{
    /// <summary>Many writes count for up to this long, because they leave work for the disk. So does a delay.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(30);

    /// <summary>Priority does not count for a larger write while writers are slowed.</summary>
    public const int VitalWriteBytes = 64 * 1024;

    private const int BusyBytesPerSecond = 1024 * 1024;
    private const int BusyBurstBytes = 2 * BusyBytesPerSecond;
    private const int BulkEntryBytes = 16 * 1024;
    private const int BulkWeight = 8;
    private const double BusySecondsPerByte = 4.0 / BusyBytesPerSecond;
    private const int SmallWriteBytes = 1024;
    private const double MostBytesPerSecond = 64 * 1024 * 1024;
    private const double LeastBytesPerSecond = 256 * 1024;
    private const int BacklogBytes = 64 * 1024;

    private static readonly TimeSpan BacklogTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ShortestBusy = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MeasureEvery = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly long startedAt = time.GetTimestamp();
    private readonly LeakyBucket written = new();
    private readonly LeakyBucket admitted = new();
    private readonly LeakyBucket small = new();
    private volatile StoreLoad measured = StoreLoad.None;
    private long measureAtTicks;
    private long busyUntilTicks;
    private long delayedUntilTicks;
    private long backlogUntilTicks;

    /// <summary>Runs a measurement. By default the thread pool does, which also brings the writes that it must slow.</summary>
    public Action<Action> Run { private get; init; } = static work => _ = Background.Begin(() => Task.Run(work));

    /// <summary>Times the store's writes.</summary>
    public StoreTimer Timer { get; } = new(time);

    /// <summary>True if the store is behind, so that writes have a limit.</summary>
    public bool HasPressure => Store.Pressure > 0;

    /// <summary>True if the store has much to write or to merge.</summary>
    public bool IsBusy => Now.Ticks < Volatile.Read(ref busyUntilTicks) || Store is { IsMerging: true } or { Pressure: > 0 };

    /// <summary>True if the store is busy, and pumps were delayed lately. Other silos get the same writes, and may be late too.</summary>
    public bool IsStrained => Now.Ticks < Volatile.Read(ref delayedUntilTicks) && IsBusy;

    /// <summary>True if writes have lately queued in this silo's leaders, which then send as much as the links accept.</summary>
    public bool HasBacklog => Now.Ticks < Volatile.Read(ref backlogUntilTicks);

    /// <summary>How long the answer to a chunk of a snapshot waits. It stays far below the sender's time limit.</summary>
    public TimeSpan ChunkDelay => TimeSpan.FromSeconds(Math.Pow(Store.Pressure, 2));

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    // RocksDB answers under the mutex of its database. Ticks and heartbeats must not wait for that, so callers get the last answer.
    private StoreLoad Store
    {
        get
        {
            var due = Volatile.Read(ref measureAtTicks);
            if (Now.Ticks >= due && Interlocked.CompareExchange(ref measureAtTicks, long.MaxValue, due) == due)
            {
                Run(Measure);
            }

            return measured;
        }
    }

    /// <summary>
    /// Large entries count more, because a silo that is cold or short of processors takes few bytes even at full load. But it takes
    /// several to make a load.
    /// </summary>
    public static long WeighBytes(LogEntry entry) => entry.SizeBytes is >= BulkEntryBytes and < BusyBurstBytes / 4
        ? Math.Min(BulkWeight * entry.SizeBytes, BusyBurstBytes / 4)
        : entry.SizeBytes;

    /// <summary>A replica gives the store entries, or rows of a snapshot.</summary>
    public void NoteWritten(long bytes)
    {
        lock (gate)
        {
            var now = Now;
            written.Leak(BusyBytesPerSecond, now);
            written.Bytes = Math.Min(written.Bytes + bytes, BusyBurstBytes);

            // A load that has slowed down because the silo is delayed is still a load.
            var goesOn = bytes >= BulkWeight * BulkEntryBytes && now.Ticks < Math.Min(busyUntilTicks, Volatile.Read(ref delayedUntilTicks));
            if (written.Bytes >= BusyBurstBytes || goesOn)
            {
                var until = busyUntilTicks + TimeSpan.FromSeconds(bytes * BusySecondsPerByte).Ticks;
                Volatile.Write(ref busyUntilTicks, Math.Clamp(until, (now + ShortestBusy).Ticks, (now + Memory).Ticks));
            }
        }
    }

    /// <summary>A leader has committed a write, which it proposed while this many bytes were in progress.</summary>
    public void NoteCommit(TimeSpan took, long bytesInProgress)
    {
        if (took >= BacklogTime && bytesInProgress >= BacklogBytes)
        {
            Volatile.Write(ref backlogUntilTicks, (Now + DelayWindow.Length).Ticks);
        }
    }

    /// <summary>A round or a write of a pump has taken longer than a tick.</summary>
    public void NoteDelay() => Volatile.Write(ref delayedUntilTicks, (Now + Memory).Ticks);

    /// <summary>False if a leader must refuse this write. Each eighth of the pressure halves the rate.</summary>
    public bool AdmitsWrite(long bytes, bool hasPriority)
    {
        var pressure = Store.Pressure;
        return pressure == 0
            || (hasPriority && bytes <= VitalWriteBytes)
            || (bytes <= SmallWriteBytes && TryAdd(small, bytes, LeastBytesPerSecond))
            || TryAdd(admitted, bytes, MostBytesPerSecond * Math.Pow(LeastBytesPerSecond / MostBytesPerSecond, pressure));
    }

    /// <summary>False if a follower must drop these entries. That is the last resort, because its leader sends them again.</summary>
    public bool AdmitsEntries(long bytes) => Store.Pressure < 1 || AdmitsWrite(bytes, hasPriority: false);

    private void Measure()
    {
        try
        {
            measured = measure();
        }
        finally
        {
            Volatile.Write(ref measureAtTicks, (Now + MeasureEvery).Ticks);
        }
    }

    // A write of any size gets its turn. The bucket holds a quarter of a second, because refused writers come back after nearly as long.
    private bool TryAdd(LeakyBucket bucket, long bytes, double bytesPerSecond)
    {
        lock (gate)
        {
            bucket.Leak(bytesPerSecond, Now);
            var hasRoom = bucket.Bytes < bytesPerSecond / 4;
            bucket.Bytes += hasRoom ? bytes : 0;
            return hasRoom;
        }
    }

    private sealed class LeakyBucket
    {
        private TimeSpan leakedAt;

        public double Bytes { get; set; }

        public void Leak(double bytesPerSecond, TimeSpan now) =>
            (Bytes, leakedAt) = (Math.Max(0, Bytes - (bytesPerSecond * (now - leakedAt).TotalSeconds)), now);
    }
}
