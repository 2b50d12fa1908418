using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Trait("Tier", "quick")]
public sealed class EvictionRuleTests
{
    private static readonly EvictionRules Rules = new(TimeSpan.FromSeconds(5));
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    [Fact]
    public void A_silo_without_a_connection_gets_several_probes_after_its_lease_has_ended() =>
        Assert.Equal(TimeSpan.FromSeconds(1.5), TimeUntilEviction(Rules.InitialSilence, sinceLastMessage: null));

    [Fact]
    public void A_pause_of_the_deciding_silo_starts_the_probing_again()
    {
        var silence = Rules.AfterProbe(silence: Long, waited: TimeSpan.FromSeconds(1), sinceLastMessage: Long);
        Assert.Equal(TimeSpan.FromSeconds(1.5), TimeUntilEviction(silence, sinceLastMessage: Long));
    }

    [Fact]
    public void A_silo_that_has_answered_without_a_lease_may_be_silent_for_as_long_as_any_other()
    {
        var silence = Rules.AfterProbe(Rules.InitialSilence, EvictionRules.ProbePeriod, sinceLastMessage: TimeSpan.Zero);
        Assert.Equal(TimeSpan.FromSeconds(6.5), TimeUntilEviction(silence, sinceLastMessage: null));
    }

    [Theory]
    [InlineData(5, 3, true, true)]
    [InlineData(1, 2, true, true)]
    [InlineData(10, 3, true, false)]
    [InlineData(5, 6, true, false)]
    [InlineData(5, 3, false, false)]
    public void An_application_that_has_slowed_down_the_failure_detection_of_Orleans_keeps_it(
        int probeSeconds, int missedProbes, bool isLivenessEnabled, bool allowsEviction)
    {
        using var services = new ServiceCollection().BuildServiceProvider();
        ClusterMembershipOptions options = new()
        {
            ProbeTimeout = TimeSpan.FromSeconds(probeSeconds), NumMissedProbesLimit = missedProbes, LivenessEnabled = isLivenessEnabled,
        };
        Assert.Equal(allowsEviction, new Neighbors(services, Options.Create(options)).AllowsEviction);
    }

    private static TimeSpan TimeUntilEviction(TimeSpan silence, TimeSpan? sinceLastMessage)
    {
        var time = TimeSpan.Zero;
        while (!Rules.MustEvict(silence, ownLeaseAge: Long) && time < Long)
        {
            silence = Rules.AfterProbe(silence, EvictionRules.ProbePeriod, sinceLastMessage);
            time += EvictionRules.ProbePeriod;
        }

        return time;
    }
}
