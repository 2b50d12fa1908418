namespace MultiDc.Server.Basics;

/// <summary>What .NET knows about the memory of a process. It reads the limits of cgroups, and of job objects on Windows.</summary>
/// <param name="TotalBytes">The container's limit, or else the machine's memory.</param>
/// <param name="HeapBytes">The heap's limit: the chosen one, or three quarters of a container, or the machine's memory.</param>
/// <param name="IsHeapChosen">Whether somebody has set the heap's limit.</param>
internal sealed record ProcessMemory(long TotalBytes, long HeapBytes, bool IsHeapChosen = false)
{
    private const string HeapSetting = "HeapHardLimit";

    /// <summary>True if the process is only a silo. The garbage collector of an application is not ours to change.</summary>
    public bool IsOwn { get; init; }

    /// <summary>False if the store is known to be outside the process.</summary>
    public bool HasCache { get; init; } = true;

    /// <summary>Whether .NET has derived the heap's limit from that of a container.</summary>
    public bool FollowsContainer => !IsHeapChosen && HeapBytes < TotalBytes / 5 * 4;

    public static ProcessMemory Read()
    {
        // .NET tells the total only through the share of it that counts as a high load. It is a number of pages.
        var info = GC.GetGCMemoryInfo();
        var percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") is long known and > 0 ? known : 90;
        var total = (long)Math.Round(info.HighMemoryLoadThresholdBytes * 100.0 / percent / 4096) * 4096;
        string[] forms = ["", "Percent", "SOH", "SOHPercent"];
        var heap = info.TotalAvailableMemoryBytes;
        return new(total, heap, heap != total && forms.Any(static form => IsSet(HeapSetting + form)));
    }

    /// <summary>Changes the limit of this process's heap. .NET ignores that under <c>DOTNET_GCTotalPhysicalMemory</c>.</summary>
    public static void LimitHeap(long bytes)
    {
        AppContext.SetData($"GC{HeapSetting}", (ulong)bytes);
        GC.RefreshMemoryLimit();
    }

    private static bool IsSet(string setting) =>
        (AppContext.GetData($"System.GC.{setting}") ?? AppContext.GetData($"GC{setting}")
            ?? Environment.GetEnvironmentVariable($"DOTNET_GC{setting}") ?? Environment.GetEnvironmentVariable($"COMPlus_GC{setting}"))
        is not (null or "" or "0");
}
