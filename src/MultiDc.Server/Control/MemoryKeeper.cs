using System.Runtime;
using Microsoft.Extensions.Options;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.Serialization.Configuration;

namespace MultiDc.Server.Control;

/// <summary>Logs whether the memory limit holds, and carries out what <see cref="MemoryReturn"/> decides.</summary>
internal sealed partial class MemoryKeeper : IBackgroundJob
{
    private readonly ProcessMemory process;
    private readonly MemoryPlan plan;
    private readonly MemoryReturn policy;
    private readonly ILogger logger;
    private bool mayWidenHeap;

    public MemoryKeeper(IOptions<MultiDcOptions> options, IOptions<TypeManifestOptions> types, ILogger<MemoryKeeper> logger)
    {
        CallPools.Bound(types.Value.Interfaces, logger);
        (process, plan, this.logger) = (options.Value.Process, options.Value.Memory, logger);
        policy = new(plan.LimitBytes);
        mayWidenHeap = plan is { IsDivided: true, Settings.LimitBytes: 0 } && plan.HeapBytes < process.HeapBytes;
        if (plan.Problem is { } problem)
        {
            LimitMayBePassed(logger, plan.LimitBytes >> 20, $"It {problem}");
        }
        else if (plan.IsDivided && ProcessLimits.HeapBytes > plan.HeapBytes)
        {
            LimitMayBePassed(
                logger, plan.LimitBytes >> 20, $"The plan is {plan}. To bound the heap, set DOTNET_GCHeapHardLimit=0x{plan.HeapBytes:X}");
        }
        else if (plan.IsDivided && !process.IsOwn)
        {
            Planned(logger, plan);
        }
    }

    public TimeSpan? NextPause(Periods periods) => MemoryReturn.LookPeriod;

    public Task RunAsync(CancellationToken stoppingToken)
    {
        // Nobody has asked for the smaller heap. So a silo whose replicas need the one that .NET gives a container gets it back.
        if (mayWidenHeap && LiveBytes() > plan.HeapBytes / 4 * 3)
        {
            mayWidenHeap = false;
            ProcessMemory.LimitHeap(process.HeapBytes);
            LimitMayBePassed(logger, plan.LimitBytes >> 20, "The heap needs more than its part. Raise the container's limit");
        }

        var steps = policy.Look(Environment.WorkingSet, GC.GetTotalAllocatedBytes());
        if (steps.HasFlag(MemorySteps.TrimNative))
        {
            ProcessLimits.ReturnFreeNativeMemory();
        }

        // Only in the background: a full collection that stops the process can take long enough to cause an election.
        if (process.IsOwn && GCSettings.LatencyMode != GCLatencyMode.Batch && (steps & ~MemorySteps.TrimNative) != MemorySteps.None)
        {
            GC.Collect(steps.HasFlag(MemorySteps.CollectAll) ? GC.MaxGeneration : 1, GCCollectionMode.Forced, blocking: false);
        }

        return Task.CompletedTask;
    }

    public void LogFailure(Exception exception) => Failed(logger, exception);

    private static long LiveBytes() =>
        Math.Max(GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes, GC.GetGCMemoryInfo(GCKind.Background).PromotedBytes);

    [LoggerMessage(1302, LogLevel.Information, "Memory: {Plan}")]
    private static partial void Planned(ILogger logger, MemoryPlan plan);

    [LoggerMessage(1303, LogLevel.Warning, "The process can pass its memory limit of {LimitMiB} MiB. {Reason}")]
    private static partial void LimitMayBePassed(ILogger logger, long limitMiB, string reason);

    [LoggerMessage(1304, LogLevel.Warning, "Cannot give free memory back to the system")]
    private static partial void Failed(ILogger logger, Exception exception);
}
