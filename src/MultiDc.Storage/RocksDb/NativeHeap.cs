using System.Runtime.InteropServices;

namespace MultiDc.Storage;

/// <summary>
/// Makes the GNU C library return what RocksDB has freed. The library has an arena for each thread, up to eight for each processor, and
/// one arena cannot use what is free in another. All of this applies to the whole process. Settings in its environment stay.
/// </summary>
internal static partial class NativeHeap
{
    private const long SmallHeapBytes = 4L << 30;
    private const string Glibc = "libc.so.6";

    // M_TRIM_THRESHOLD of malloc.h: so much may be free at the end of an arena.
    private const int TrimThreshold = -1;

    // M_MMAP_THRESHOLD: from this size on, a buffer has pages of its own.
    private const int MmapThreshold = -3;

    private static readonly bool HasGlibc = OperatingSystem.IsLinux() && NativeLibrary.TryLoad(Glibc, out var library)
        && NativeLibrary.TryGetExport(library, "mallopt", out _) && NativeLibrary.TryGetExport(library, "malloc_trim", out _);

    /// <summary>Fresh pages cost processor time, so this is only for processes with little memory.</summary>
    public static void ReturnLargeBuffersIfMemoryIsShort()
    {
        if (ProcessLimits.HeapBytes < SmallHeapBytes)
        {
            SetThresholds(256 << 10);
        }
    }

    /// <summary>By default the library learns to keep up to 64 MiB at the end of each arena, which <see cref="Trim"/> leaves.</summary>
    public static void KeepLittleForEachThread() => SetThresholds(2 << 20);

    /// <summary>Returns the free pages between used ones.</summary>
    public static void Trim()
    {
        if (HasGlibc)
        {
            _ = TrimArenas(0);
        }
    }

    private static void SetThresholds(int bytes)
    {
        if (HasGlibc && Environment.GetEnvironmentVariable("MALLOC_MMAP_THRESHOLD_") is null)
        {
            // If it refuses, it works as before.
            _ = SetOption(MmapThreshold, bytes);
            if (Environment.GetEnvironmentVariable("MALLOC_TRIM_THRESHOLD_") is null)
            {
                _ = SetOption(TrimThreshold, bytes);
            }
        }
    }

    [LibraryImport(Glibc, EntryPoint = "mallopt")]
    private static partial int SetOption(int option, int value);

    [LibraryImport(Glibc, EntryPoint = "malloc_trim")]
    private static partial int TrimArenas(nuint keepBytes);
}
