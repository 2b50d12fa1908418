namespace MultiDc.Server.Control;

/// <summary>What a process does to give free memory back to the system.</summary>
[Flags]
internal enum MemorySteps
{
    None = 0,
    TrimNative = 1,
    CollectYoung = 2,
    CollectAll = 4,
}

/// <summary>
/// Decides when a process gives memory back. The C library keeps what is freed. .NET collects only while somebody allocates, and releases
/// a free region only after further collections. So a calm process collects for a while after a burst, and then rests.
/// </summary>
/// <param name="limitBytes">What the process may use.</param>
internal sealed class MemoryReturn(long limitBytes)
{
    public static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(2);

    private const long BurstBytes = 128 << 20;
    private const long CalmBytesPerLook = 8 << 20;
    private const long TrimAgainBytes = 16 << 20;
    private const int LooksPerFullCollection = 6;

    // Two minutes: shards fall silent after one, and only then drop their logs.
    private const int LastLook = 60;

    private long? lastAllocatedBytes;
    private long busiestLookBytes;
    private long leastSinceReturnBytes = long.MaxValue;
    private long leastSinceTrimBytes = long.MaxValue;
    private int calmLooks;

    /// <summary>Called once in each <see cref="LookPeriod"/>.</summary>
    /// <param name="residentBytes">The memory of the process.</param>
    /// <param name="allocatedBytes">All that it has ever allocated in its heap.</param>
    public MemorySteps Look(long residentBytes, long allocatedBytes)
    {
        var lookBytes = allocatedBytes - (lastAllocatedBytes ?? allocatedBytes);
        lastAllocatedBytes = allocatedBytes;
        busiestLookBytes = Math.Max(busiestLookBytes, lookBytes);
        leastSinceReturnBytes = Math.Min(leastSinceReturnBytes, residentBytes);
        leastSinceTrimBytes = Math.Min(leastSinceTrimBytes, residentBytes);

        var isCalm = lookBytes <= Math.Max(CalmBytesPerLook, busiestLookBytes / 8);
        calmLooks = isCalm && (calmLooks > 0 || residentBytes - leastSinceReturnBytes >= BurstBytes) ? calmLooks + 1 : 0;
        var steps = calmLooks < LooksPerFullCollection ? MemorySteps.None
            : calmLooks % LooksPerFullCollection == 0 ? MemorySteps.CollectAll | MemorySteps.TrimNative
            : MemorySteps.CollectYoung;
        if (calmLooks == LastLook)
        {
            (calmLooks, busiestLookBytes, leastSinceReturnBytes) = (0, 0, residentBytes);
        }

        if (residentBytes > limitBytes / 4 * 3 && residentBytes - leastSinceTrimBytes >= TrimAgainBytes)
        {
            leastSinceTrimBytes = residentBytes;
            steps |= MemorySteps.TrimNative;
        }

        return steps;
    }
}
