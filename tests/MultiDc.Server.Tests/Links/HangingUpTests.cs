using Microsoft.Extensions.Logging;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Links;

/// <summary>A gateway that greets and then hangs up, so that the start of an Orleans client never ends.</summary>
[Trait("Tier", "cluster")]
public sealed class HangingUpTests
{
    [Fact]
    public async Task It_is_reported_as_what_it_may_be()
    {
        await using var far = await FarCluster.StartAsync(silos: 1);
        await using var gateway = new GreetingOnlyGateway(far.Gateways[0].Port);
        using var metrics = new LinkMetrics(null);
        var log = new TestLog();
        var options = new MultiDcTopologyOptions
        {
            Datacenter = "dc1",
            Datacenters = [new() { Name = "dc1", Gateways = [gateway.Address], OrleansClusterId = FarCluster.Id }],
            Links = new() { PingTimeout = TimeSpan.FromMilliseconds(200) },
        };
        var loggers = LoggerFactory.Create(logging => log.AddTo(logging, "link"));
        var surroundings = new GatewaySurroundings(
            null, FarCluster.Id, options.Links, TimeProvider.System, metrics, loggers, new NoNames());
        await using var links = new DatacenterLinks(options, null, surroundings, isClient: false);
        Assert.True(links.TryGetLink(new("dc1"), out var link));

        await Poll.UntilAsync(
            "the trouble", () => Task.FromResult(link.Trouble), static trouble => trouble == LinkTrouble.ClosedAtOnce.Text,
            static trouble => trouble ?? "none yet", MultiDcTestCluster.Patience);

        // The line names the first trouble. That is another one if this process stood still while it connected.
        Assert.Matches("perhaps this is a silo port|no answer in time", Assert.Single(log.Lines));
    }

    private sealed class NoNames : INameResolver
    {
        public Task<System.Net.IPAddress[]> ResolveAsync(string name) => throw new NotSupportedException("gateways are given as addresses");
    }
}
