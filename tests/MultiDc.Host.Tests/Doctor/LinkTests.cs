using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>What <c>status</c> and <c>doctor</c> say about links at risk, and about refused certificates.</summary>
public sealed class LinkTests
{
    private const string Refusal = "its certificate was issued by 'CN=other'";

    [Fact]
    public void A_link_at_risk_is_named_once_although_every_replica_of_its_silo_reports_it()
    {
        const string Reason = "silo west/silo-1 could not reconnect to gateway e:1 of east: connection refused";
        var health = new SiloHealth([], false, false)
        {
            LinkProblems = [new(LinkFault.Network, "could not reconnect to gateway e:1 of east: connection refused")],
        };
        var facts = Healthy.WithReplicas(one => one.Silo == "west/silo-1" ? one with { Health = health } : one);

        Assert.Equal([Reason], StatusVerdict.Of(facts.Ring, facts.Replicas, facts.Earlier).Reasons);
        var finding = Assert.Single(Examination.Of(facts).Findings);
        Assert.Equal(
            (Severity.Critical, "links", $"The system would not survive a restart: {Reason}"),
            (finding.Severity, finding.Check, finding.Text));
        Assert.Contains("check the firewall", finding.Remedy);
    }

    [Fact]
    public void Nobody_is_told_to_start_a_datacenter_that_has_been_replaced()
    {
        var gone = new DatacenterId("south");
        var facts = Healthy with
        {
            Ring = Healthy.Ring!.WithReplacement(gone, West),
            Datacenters = [.. Healthy.Datacenters, new(gone, IsUp: false)],
        };

        var finding = Assert.Single(Examination.Of(facts).Findings);
        Assert.Equal(Severity.Warning, finding.Severity);
        Assert.StartsWith("Datacenter south has been replaced", finding.Text);
        Assert.Contains("multidc datacenter remove south", finding.Remedy);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_refused_certificate_is_not_mistaken_for_a_stopped_silo(bool isReachedThroughOthers)
    {
        var facts = isReachedThroughOthers ? Healthy : Healthy.Without(West);
        var findings = Examination.Of(facts with { SilentGateways = [new(West, "w:1", null) { Refusal = Refusal }] }).Findings;

        Assert.EndsWith(Refusal, Assert.Single(findings, static one => one.Check == Check.Gateways).Text);
        Assert.All(findings, static one => Assert.StartsWith("Correct the certificate", one.Remedy));
    }
}
