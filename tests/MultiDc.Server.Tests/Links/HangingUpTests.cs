using Microsoft.Extensions.Logging;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Links;

/// <summary>A gateway that greets and then hangs up, so that the start of an Orleans client never ends.</summary>
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class HangingUpTests
{
    [Fact]
    public async Task It_is_reported_as_what_it_may_be()
    {
        await using var far = await FarCluster.StartAsync(silos: 1);
        await Task.WhenAll(ExpectHangUpAsync(far, isSilentAtFirst: false), ExpectHangUpAsync(far, isSilentAtFirst: true));
    }

    private static async Task ExpectHangUpAsync(FarCluster far, bool isSilentAtFirst)
    {
        await using var gateway = new GreetingOnlyGateway(far.Gateways[0].Port) { IsSilent = isSilentAtFirst };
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

        if (isSilentAtFirst)
        {
            await UntilReportedAsync(link, LinkTrouble.Silence(options.Links.RenewAfter));
            gateway.IsSilent = false;
        }

        await UntilReportedAsync(link, LinkTrouble.ClosedAtOnce);

        // The line names the first trouble. That is another one if this process stood still while it connected.
        Assert.Matches("perhaps this is a silo port|no answer (in time|within)", Assert.Single(log.Lines));
    }

    private static async Task UntilReportedAsync(IDatacenterLink link, LinkTrouble expected) => await Poll.UntilAsync(
        $"the trouble '{expected.Text}'", () => Task.FromResult(link.Trouble), trouble => trouble == expected.Text,
        static trouble => trouble ?? "none yet", MultiDcTestCluster.Patience);

    private sealed class NoNames : INameResolver
    {
        public Task<System.Net.IPAddress[]> ResolveAsync(string name) => throw new NotSupportedException("gateways are given as addresses");
    }
}
