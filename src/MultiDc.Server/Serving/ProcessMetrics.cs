using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Runtime.InteropServices;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Serving;

/// <summary>What the silo's process uses, what it may use, and which program it runs.</summary>
internal static class ProcessMetrics
{
    private const string OpenFiles = "/proc/self/fd";
    private const string Limits = "/proc/self/limits";
    private const string LimitOfFiles = "Max open files";

    // Once, because .NET computes it from the clock. A start time that changes looks like a restart.
    private static readonly Lazy<long> StartSeconds = new(static () =>
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeSeconds();
    });

    public static void AddTo(Meter meter, long memoryLimitBytes)
    {
        meter.CreateObservableGauge(
            "multidc.build.info", DescribeBuild, null, "Always 1. Its labels are the version of MultiDc and the runtime.");
        meter.CreateObservableGauge(
            "multidc.process.start_time", static () => StartSeconds.Value, "s", "The start time of the silo's process, as Unix time.");
        meter.CreateObservableCounter(
            "multidc.process.cpu.time", static () => Environment.CpuUsage.TotalTime.TotalSeconds, "s",
            "Processor time that the silo's process has used.");
        meter.CreateObservableGauge(
            "multidc.process.cpu.limit", static () => Environment.ProcessorCount, "{cpu}", "Processors that the silo's process may use.");
        meter.CreateObservableGauge(
            "multidc.process.memory.resident", static () => Environment.WorkingSet, "By",
            "Memory of the silo's process, including that of RocksDB.");
        meter.CreateObservableGauge(
            "multidc.process.memory.limit", () => memoryLimitBytes, "By",
            "The memory limit of the silo's process: MemoryLimitBytes, the container's limit, or the machine's memory.");
        meter.CreateObservableGauge(
            "multidc.process.heap.size", static () => GC.GetTotalMemory(forceFullCollection: false), "By",
            "The size of the .NET heap, including uncollected garbage.");
        meter.CreateObservableGauge(
            "multidc.process.heap.limit", static () => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, "By",
            "The maximum heap size: its share of the memory limit, or else the machine's memory.");
        meter.CreateObservableCounter(
            "multidc.process.gc.pause", static () => GC.GetTotalPauseDuration().TotalSeconds, "s",
            "How long garbage collections have stopped the silo's process.");
        if (OperatingSystem.IsLinux())
        {
            meter.CreateObservableGauge(
                "multidc.process.files.open", CountOpenFiles, "{file}", "Open files and connections of the silo's process. Only on Linux.");
            meter.CreateObservableGauge(
                "multidc.process.files.limit", ReadLimitOfFiles, "{file}", "The limit on open files and connections. Only on Linux.");
        }
    }

    private static Measurement<int> DescribeBuild() =>
        new(1, new("version", ProcessPlace.Release), new("runtime", RuntimeInformation.FrameworkDescription));

    // The entries are links. Skipping none of them spares a look at each.
    private static int CountOpenFiles() =>
        Directory.EnumerateFileSystemEntries(OpenFiles, "*", new EnumerationOptions { AttributesToSkip = 0 }).Count();

    // The first number of the line is the limit that holds. Linux allows no "unlimited" there.
    private static long ReadLimitOfFiles() => long.Parse(
        File.ReadLines(Limits).First(static line => line.StartsWith(LimitOfFiles, StringComparison.Ordinal))[LimitOfFiles.Length..]
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[0],
        CultureInfo.InvariantCulture);
}
