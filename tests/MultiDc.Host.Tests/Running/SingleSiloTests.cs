using MultiDc.Host.Silo;

namespace MultiDc.Host.Tests.Running;

public sealed class SingleSiloTests
{
    [Theory]
    [InlineData(14, null, false, true)]
    [InlineData(15, null, false, false)]
    [InlineData(3, 2, false, true)]
    [InlineData(4, 3, false, false)]
    [InlineData(59, 58, true, true)]
    [InlineData(60, null, true, false)]
    public void A_starved_silo_looks_longer_for_another_one(int elapsed, int? sinceFailure, bool isTooSlow, bool expected)
    {
        TimeSpan? failed = sinceFailure is { } seconds ? TimeSpan.FromSeconds(seconds) : null;

        Assert.Equal(expected, SingleSilo.KeepsLooking(TimeSpan.FromSeconds(elapsed), failed, isTooSlow));
    }
}
