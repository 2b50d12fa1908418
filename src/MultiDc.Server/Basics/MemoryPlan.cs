using MultiDc.Storage;

namespace MultiDc.Server.Basics;

/// <summary>The sizes that a user has set. The plan decides the others.</summary>
internal sealed record MemorySettings(
    long LimitBytes = 0, long? CacheBytes = null, long? LogBytes = null, long? RefillBytes = null, long? WatchBytes = null);

/// <summary>Divides the memory of a silo's process among the heap, the store's cache, the runtime and slack.</summary>
/// <param name="Settings">What the user has set.</param>
/// <param name="LimitBytes">What the whole process may use.</param>
/// <param name="HeapBytes">The part of the managed heap.</param>
/// <param name="CacheBytes">The part of RocksDB's cache, which contains its write buffers, indexes and filters.</param>
internal sealed record MemoryPlan(MemorySettings Settings, long LimitBytes, long HeapBytes, long CacheBytes)
{
    public const long LeastLimitBytes = 640 * MiB;

    /// <summary>Code, types and stacks.</summary>
    public const long RuntimeBytes = 200 * MiB;

    private const long MiB = 1 << 20;
    private const long LeastHeapBytes = 256 * MiB;
    private const long LeastCacheBytes = 8 * MiB;

    /// <summary>True if the parts fit the limit. Otherwise all follows from the heap that the process has.</summary>
    public bool IsDivided { get; private init; }

    /// <summary>Why a limit cannot be divided. That stops a start only if the user has set the limit.</summary>
    public string? Problem { get; private init; }

    public long LogBytes => Settings.LogBytes ?? Math.Max(LogBudget.LeastBytes, HeapBytes / 4);

    public long RefillBytes => Settings.RefillBytes ?? (HeapBytes / 8);

    public long WatchBytes => Settings.WatchBytes ?? Math.Clamp(HeapBytes / 12, MiB, 64 * MiB);

    /// <summary>For the large messages that the gateway is receiving from clients. Those from silos get half as much again.</summary>
    public long ReceiveBytes => Math.Clamp(HeapBytes / 8, 16 * MiB, 512 * MiB);

    /// <summary>For each other datacenter.</summary>
    public long OutboxBytes => Math.Clamp(HeapBytes / 24, 16 * MiB, 64 * MiB);

    /// <summary>For compactions, memtables that wait for a flush, the collector's tables, and gaps in the native heap.</summary>
    public long SlackBytes => LimitBytes - RuntimeBytes - HeapBytes - CacheBytes;

    public static MemoryPlan Of(ProcessMemory process, MemorySettings settings)
    {
        var cache = settings.CacheBytes ?? Math.Clamp(process.HeapBytes / 8, LeastCacheBytes, 1024 * MiB);
        var byHeap = new MemoryPlan(settings, process.TotalBytes, process.HeapBytes, cache);
        if (settings.LimitBytes == 0 && !(process.IsOwn && process.FollowsContainer))
        {
            return byHeap;
        }

        var divided = Divide(settings.LimitBytes == 0 ? process.TotalBytes : settings.LimitBytes, process, settings);
        return divided.FindProblem(process) is { } problem ? byHeap with { Problem = problem } : divided;
    }

    public RocksDbReplicaStoreOptions SizeStore(RocksDbReplicaStoreOptions store) => store with
    {
        CacheBytes = CacheBytes,
        WriteBufferBytes = Math.Min(CacheBytes / 2, Math.Clamp(CacheBytes / 3, 64 * MiB, 128 * MiB)),
        MaxAppliedBytes = Math.Clamp(HeapBytes / 48, MiB, 32 * MiB),
        MaxRecoveredBytes = HeapBytes / 6,
    };

    public override string ToString() =>
        $"{LimitBytes / MiB} MiB ({(Settings.LimitBytes == 0 ? "the container's limit" : "MemoryLimitBytes")}): heap {HeapBytes / MiB}, "
        + $"store's cache {CacheBytes / MiB}, runtime {RuntimeBytes / MiB}, slack {SlackBytes / MiB}";

    private static MemoryPlan Divide(long limit, ProcessMemory process, MemorySettings settings)
    {
        var room = limit - RuntimeBytes - LeastSlackOf(limit, 0);
        var usual = process.IsHeapChosen ? Math.Min(room / 4, room - process.HeapBytes) : room / 4;
        var cache = process.HasCache ? settings.CacheBytes ?? Math.Max(LeastCacheBytes, usual / MiB * MiB) : 0;
        var rest = (limit - RuntimeBytes - LeastSlackOf(limit, cache) - cache) / MiB * MiB;
        var heap = process.IsHeapChosen ? process.HeapBytes : Math.Min(process.HeapBytes, Math.Max(LeastHeapBytes, rest));
        return new(settings, limit, heap, cache) { IsDivided = true };
    }

    private static long LeastSlackOf(long limit, long cache) => Math.Max(limit / 10, cache / 4);

    private string? FindProblem(ProcessMemory process)
    {
        if (LimitBytes < LeastLimitBytes)
        {
            return $"is too small: a silo needs at least {LeastLimitBytes} bytes ({LeastLimitBytes / MiB} MiB)";
        }

        // The kernel rounds a container's limit down to pages.
        if (LimitBytes > process.TotalBytes + MiB)
        {
            return $"is more than the {process.TotalBytes / MiB} MiB that the container or machine has";
        }

        var slack = LeastSlackOf(LimitBytes, CacheBytes);
        if (SlackBytes < slack)
        {
            return $"has no room for a heap of {HeapBytes / MiB} MiB{(process.IsHeapChosen ? " (DOTNET_GCHeapHardLimit)" : "")}, "
                + $"a cache of {CacheBytes / MiB} MiB{(Settings.CacheBytes is null ? "" : " (StoreCacheBytes)")}, and "
                + $"{(RuntimeBytes + slack) / MiB} MiB for runtime and slack. Raise the limit, or remove the setting in brackets";
        }

        var budgets = LogBytes + RefillBytes + WatchBytes;
        return budgets <= HeapBytes / 4 * 3 ? null
            : $"leaves a heap of {HeapBytes / MiB} MiB. LogMemoryBytes, RefillLogBytes and WatchHistoryBytes may take three quarters "
                + $"of it, but have {budgets / MiB} MiB. Raise the limit, or lower them";
    }
}
