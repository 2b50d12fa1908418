using System.ComponentModel;
using System.Globalization;

namespace MultiDc.Storage;

/// <summary>What this process may use. The default budgets of a silo and its store follow from it.</summary>
public static class ProcessLimits
{
    /// <summary>
    /// The limit of the managed heap: <c>DOTNET_GCHeapHardLimit</c>, or three quarters of a container's limit, or the machine's memory.
    /// </summary>
    public static long HeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>How many files and sockets may be open. Null if that is not known: only Linux tells it.</summary>
    public static int? OpenFiles { get; } = ReadOpenFiles();

    /// <summary>Lets the C library give its free pages back to the system. Does nothing without the GNU C library.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void ReturnFreeNativeMemory() => NativeHeap.Trim();

    /// <summary>A part of <see cref="HeapBytes"/>, but no more than is of use.</summary>
    /// <param name="parts">8 for an eighth.</param>
    /// <param name="mostMiB">The upper bound.</param>
    public static long PartOfHeap(int parts, int mostMiB) => Math.Clamp(HeapBytes / parts, 1L << 20, (long)mostMiB << 20);

    /// <summary>How many table files the embedded store keeps open under a limit of open files.</summary>
    public static int TableFilesOf(int? openFiles) =>
        Math.Clamp((openFiles ?? int.MaxValue) / 8, 32, Math.Clamp((openFiles ?? 0) / 32, 512, 4096));

    private static int? ReadOpenFiles()
    {
        const string file = "/proc/self/limits";
        const string name = "Max open files";
        var line = File.Exists(file)
            ? File.ReadLines(file).FirstOrDefault(static line => line.StartsWith(name, StringComparison.Ordinal))
            : null;
        return line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var soft, ..]
            && int.TryParse(soft, CultureInfo.InvariantCulture, out var limit) ? limit : null;
    }
}
