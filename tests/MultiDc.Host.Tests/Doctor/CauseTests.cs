using MultiDc.Host.Doctor;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

public sealed class CauseTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_check_that_has_failed_makes_the_diagnosis_bad(bool hasFailed) => Assert.Equal(
        hasFailed, Examination.Of(Healthy with { Unchecked = [new(Check.Survival, "no answer") { HasFailed = hasFailed }] }).IsBad);

    [Fact]
    public void Running_datacenters_that_cannot_reach_each_other_are_diagnosed_as_a_network_partition()
    {
        var isolated = Healthy.WithDatacenter(East, static one => one with { System = one.System! with { Reached = [East] } });

        var finding = Assert.Single(Examination.Of(isolated).Findings, static one => one.Check == Check.Survival);
        Assert.Contains("look for a network partition", finding.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void Starvation_is_named_before_the_datacenter_that_seems_down()
    {
        var starved = Healthy.WithDatacenter(East, static one => one with { Starvation = "it gets 0.05 cores" });
        Assert.Equal(Severity.Note, Assert.Single(Examination.Of(starved).Findings).Severity);
        Assert.StartsWith("A silo of east is starved of CPU: it gets 0.05 cores", Examination.Of(starved.Without(West)).Findings[0].Text);
    }
}
