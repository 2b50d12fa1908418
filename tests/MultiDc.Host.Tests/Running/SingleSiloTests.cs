using MultiDc.Host.Silo;

namespace MultiDc.Host.Tests.Running;

public sealed class SingleSiloTests
{
    [Theory]
    [InlineData(14, null, null, true)]
    [InlineData(15, null, null, false)]
    [InlineData(3, 2, null, true)]
    [InlineData(4, 3, null, false)]
    [InlineData(59, 58, 0, true)]
    [InlineData(60, null, 0, false)]
    [InlineData(23, 18, 14, true)]
    [InlineData(24, 19, 15, false)]
    public void A_starved_silo_looks_longer_for_another_one(int elapsed, int? sinceFailure, int? sinceTooSlow, bool expected)
    {
        Assert.Equal(expected, SingleSilo.KeepsLooking(TimeSpan.FromSeconds(elapsed), Seconds(sinceFailure), Seconds(sinceTooSlow)));
    }

    private static TimeSpan? Seconds(int? count) => count is { } seconds ? TimeSpan.FromSeconds(seconds) : null;
}
