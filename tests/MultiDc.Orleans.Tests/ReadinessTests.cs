using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Health;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using static Microsoft.Extensions.Diagnostics.HealthChecks.HealthStatus;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>The rules of the health check, for a silo in east. Each cluster has one silo, whose lease has the cluster's name.</summary>
public sealed class ReadinessTests
{
    [Theory]
    [InlineData(Healthy, "east west north", "", "", false)]
    [InlineData(Healthy, "east west north", "", "west", false)]
    [InlineData(Healthy, "east", "", "", false)]
    [InlineData(Healthy, "east west", "west", "", false)]
    [InlineData(Degraded, "east west", "", "west", false)]
    [InlineData(Degraded, "east west", "east", "", false)]
    [InlineData(Degraded, "east west north", "", "west", true)]
    [InlineData(Unhealthy, "east west north", "", "west north", true)]
    [InlineData(Unhealthy, "east", "east", "", false)]
    public void A_silo_with_a_lease_fails_only_if_no_cluster_can_serve_it(
        HealthStatus expected, string running, string drained, string silent, bool isWithdrawn) =>
        Assert.Equal(expected, Readiness.OfSilo(East(running, drained, silent, isWithdrawn)).Status);

    [Fact]
    public void A_silo_that_stops_or_has_no_lease_is_unhealthy()
    {
        var silo = East("east west");

        Assert.Equal(Unhealthy, Readiness.OfSilo(silo with { IsStopping = true }).Status);
        Assert.Equal(new(Unhealthy, silo.DescribeLackOfLease()), Readiness.OfSilo(silo.WithoutLease()));
    }

    [Theory]
    [InlineData(Healthy, Healthy, Healthy)]
    [InlineData(Degraded, Healthy, Degraded)]
    [InlineData(Degraded, Healthy, Unhealthy)]
    [InlineData(Degraded, Unhealthy, Degraded)]
    [InlineData(Unhealthy, Unhealthy, Unhealthy)]
    public void A_client_needs_one_silo(HealthStatus expected, HealthStatus one, HealthStatus other) =>
        Assert.Equal(expected, Readiness.OfClient([new(one, null), new(other, null)]).Status);

    private static SiloState East(string running, string drained = "", string silent = "", bool isWithdrawn = false)
    {
        SiloRecord[] silos = [.. Words(running).Select(static name => new SiloRecord(name, name, name, name, name))];
        var links = new LinkReport(Words(silent), [], isWithdrawn ? "east" : null);
        var reports = silos.ToDictionary(
            static silo => silo.Id, silo => new SiloReport(1, 0, null) { Links = silo.Id == "east" ? links : LinkReport.Healthy });
        var view = new ApplicationView(GlobalSettings.Default with { Drained = Words(drained) }, 1, silos, reports);
        return new SiloState("east", "east", null) { View = view, Links = links }.WithLease(silos[0], view);
    }

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
