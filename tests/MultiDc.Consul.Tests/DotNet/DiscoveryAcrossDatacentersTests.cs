using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Access;
using MultiDc.Consul.Tests.Cluster;

namespace MultiDc.Consul.Tests.DotNet;

[Trait("Tier", "cluster"), Collection(ThreeDatacenters.Collection)]
public sealed class DiscoveryAcrossDatacentersTests(ThreeDatacenters at)
{
    [Fact]
    public async Task Users_with_rights_on_one_service_register_and_find_it_nearest_first()
    {
        var service = await at.Cluster.AddUserAsync("orders-app", "consul", "service/orders/");
        var reader = await at.Cluster.AddUserAsync("orders-caller", "consul", "service/orders/", AccessRight.Read);
        await using var own = await MultiDcConnection.ConnectAsync(at.Cluster.SettingsFor("dc1", service));
        await using var calling = await MultiDcConnection.ConnectAsync(at.Cluster.SettingsFor("dc1", reader));
        await using var near = await WebApp.StartOrdersAsync(own, "dc1");
        await using var far = await WebApp.StartOrdersAsync(at.Cluster.ClientIn("dc2"), "dc2");
        await at["dc3"].UntilAsync("/v1/health/service/orders?passing", "*.Node.Datacenter", "200 [dc1,dc2]");
        Assert.Equal(["dc1", "dc2"], (await calling.ListServicesAsync("orders")).Select(static one => one.Datacenter));

        await using var caller = await WebApp.StartAsync(calling, PageExamples.Discover);
        await WebApp.ReachAsync(caller.Orders, "dc1");
        near.Health = HealthStatus.Unhealthy;
        await WebApp.ReachAsync(caller.Orders, "dc2");
        near.Health = HealthStatus.Healthy;
        await WebApp.ReachAsync(caller.Orders, "dc1");
    }
}
