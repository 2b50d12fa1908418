using MultiDc.Server.Diagnostics;
using MultiDc.Server.Replicas.Suspicion;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>What a degraded silo means for the console's verdict and for <c>/health/safe</c>.</summary>
public sealed class SlowSiloTests
{
    private static readonly DatacenterId Dc1 = new("dc1"), Dc2 = new("dc2"), Dc3 = new("dc3");

    internal static Degradation SlowDisk => new(Dc2, "dc2-a", SlowPart.Disk, TimeSpan.FromMilliseconds(600), TimeSpan.FromMilliseconds(2));

    [Fact]
    public void A_degraded_silo_that_keeps_up_leaves_the_system_safe()
    {
        var picture = new Pictures { Slow = SlowDisk }.Take();
        Assert.Equal(SlowDisk, Assert.Single(picture.Verdicts));
        Assert.True(SurvivalVerdict.Of(picture).Survives);
        Assert.Null(StopSafety.FindObstacle(picture, Dc1));
    }

    [Fact]
    public void The_others_name_a_degraded_silo_that_does_not_answer() => Assert.Contains(
        "silo dc2/dc2-a is degraded: flushes take 600 ms, and 2 ms elsewhere",
        SurvivalVerdict.Of(new Pictures { Slow = SlowDisk, Lost = ["dc2"] }.Take()).Reasons);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void With_a_witness_the_leader_is_needed_until_its_follower_is_quick_again(bool isRecovering)
    {
        var picture = new Pictures
        {
            Keyspaces = [new("orders", 1, [Dc1, Dc2, Dc3]) { Witnesses = [Dc3] }],
            Slow = SlowDisk with { IsRecovering = isRecovering },
        }.Take();
        Assert.Equal(isRecovering, SurvivalVerdict.Of(picture).Survives);
        Assert.Equal(isRecovering, StopSafety.FindObstacle(picture, Dc1) is null);
        Assert.Null(StopSafety.FindObstacle(picture, Dc2));
    }

    [Theory]
    [InlineData(6, false)]
    [InlineData(12, true)]
    public void A_verdict_is_lasting_only_if_a_past_partition_cannot_explain_it(int slowSeconds, bool isLasting)
    {
        var state = new HealthState(new(Dc1, "a", 1, new()));
        var slowness = new Slowness(SlowPart.Network, TimeSpan.FromSeconds(1), default, IsHung: false);
        state.Observe(null, Surroundings.Normal, TimeSpan.Zero);
        foreach (var second in Enumerable.Range(60, slowSeconds))
        {
            state.Observe(slowness, Surroundings.Normal, TimeSpan.FromSeconds(second));
        }

        Assert.Equal(isLasting, state.Verdict?.IsLasting);
    }
}
