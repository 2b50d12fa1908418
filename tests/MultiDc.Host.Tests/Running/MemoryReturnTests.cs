using MultiDc.Server.Control;

namespace MultiDc.Host.Tests.Running;

public sealed class MemoryReturnTests
{
    private readonly MemoryReturn policy = new(limitBytes: 2048L << 20);
    private long allocatedBytes;

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    public void After_each_burst_a_silo_collects_for_a_while_and_then_rests_even_if_nothing_was_free(long usualMiB)
    {
        Assert.Empty(Look(100, residentMiB: 200, usualMiB));
        for (var residentMiB = 600; residentMiB <= 1000; residentMiB += 400)
        {
            Assert.Empty(Look(100, residentMiB, allocatedMiB: 400));
            Assert.Equal(10, Look(60, residentMiB, usualMiB).Count(static steps => steps.HasFlag(MemorySteps.CollectAll)));
            Assert.Empty(Look(1000, residentMiB, usualMiB));
        }
    }

    [Fact]
    public void Near_its_limit_a_busy_silo_trims_once_for_each_growth()
    {
        Assert.Empty(Look(10, residentMiB: 1500, allocatedMiB: 400));
        Assert.Equal(MemorySteps.TrimNative, Assert.Single(Look(10, residentMiB: 1600, allocatedMiB: 400)));
        Assert.Equal(MemorySteps.TrimNative, Assert.Single(Look(10, residentMiB: 1620, allocatedMiB: 400)));
    }

    private MemorySteps[] Look(int times, long residentMiB, long allocatedMiB) =>
    [
        .. Enumerable.Range(0, times).Select(_ => policy.Look(residentMiB << 20, allocatedBytes += allocatedMiB << 20))
            .Where(static steps => steps != MemorySteps.None),
    ];
}
