using System.Reflection;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Storage;

namespace MultiDc.Host.Silo;

/// <summary>Makes the process keep the silo's <see cref="MemoryPlan"/>.</summary>
internal static class SiloMemory
{
    /// <summary>Call it before the silo is built: lanes, PostgreSQL and Consul's API size themselves by the heap's limit.</summary>
    public static void Limit(MultiDcOptions options, SiloStore store)
    {
        // Tests run several of these silos in their own process.
        var isOwn = Assembly.GetEntryAssembly() == typeof(SiloMemory).Assembly;
        options.Process = options.Process with { IsOwn = isOwn, HasCache = store == SiloStore.Embedded };
        if (!isOwn)
        {
            return;
        }

        NativeHeap.KeepLittleForEachThread();
        if (options.Memory.HeapBytes < options.Process.HeapBytes)
        {
            ProcessMemory.LimitHeap(options.Memory.HeapBytes);
        }
    }
}
