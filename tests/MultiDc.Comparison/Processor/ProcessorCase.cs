using System.Runtime;

namespace MultiDc.Comparison.Processor;

/// <summary>What one operation of a turn has cost this process, on average.</summary>
/// <param name="Microseconds">Processor time in user and kernel mode, including the garbage collector's.</param>
/// <param name="Bytes">Allocated bytes.</param>
/// <param name="CompilerShare">The time in which the JIT compiler ran, as a share of the processor time.</param>
internal sealed record Cost(double Microseconds, double Bytes, double CompilerShare);

/// <summary>One kind of operation, and how many of them a turn has.</summary>
internal sealed record ProcessorCase(string Name, string Silo, int OperationsPerCaller)
{
    public static readonly ProcessorCase Local = new("local", SiloPair.Near, 3000);
    public static readonly ProcessorCase Remote = new("remote", SiloPair.Far, 800);
    public static readonly ProcessorCase Write = new("write", SiloPair.Near, 20);
    public static readonly ProcessorCase Activation = new("activation", SiloPair.Near, 50);

    private const int Callers = 64;

    public static IReadOnlyList<ProcessorCase> All { get; } = [Local, Remote, Write, Activation];

    public async Task<Cost> MeasureAsync(SiloPair silos)
    {
        var grains = await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => silos.PlaceAsync(Silo, $"{Name}-{caller}")));

        // Otherwise this turn would pay for what the other system has left behind.
        GC.Collect(1);
        var compiled = JitInfo.GetCompilationTime();
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var used = Environment.CpuUsage.TotalTime;
        await Task.WhenAll(grains.Select(grain => Task.Run(() => CallAsync(silos, grain))));
        var time = Environment.CpuUsage.TotalTime - used;
        double operations = Callers * OperationsPerCaller;
        return new(
            time.TotalMicroseconds / operations, (GC.GetTotalAllocatedBytes(precise: true) - allocated) / operations,
            (JitInfo.GetCompilationTime() - compiled) / time);
    }

    private async Task CallAsync(SiloPair silos, ICartGrain own)
    {
        for (var done = 0; done < OperationsPerCaller; done++)
        {
            if (ReferenceEquals(this, Write))
            {
                await own.ChangeAsync();
                continue;
            }

            var grain = ReferenceEquals(this, Activation) ? silos.GetGrain(Silo, $"{Guid.NewGuid():N}") : own;
            if (await grain.GetSiloAsync() is var silo && silo != Silo)
            {
                throw new InvalidOperationException($"The grain {grain.GetGrainId()} runs in the silo '{silo}' instead of '{Silo}'.");
            }
        }
    }
}
