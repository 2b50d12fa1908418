using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Access;

[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class DirectRenewalTests(AccessCluster shared)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Orleans", "internals")]
    public async Task A_silo_renews_only_what_the_caller_could_renew_itself(bool isAtSiloPort)
    {
        var cluster = shared.Cluster;
        foreach (var user in new[] { "busy", "neighbour" })
        {
            await AccessCluster.GrantAsync(cluster, new AccessRole(user, "default", "busy/", AccessRight.Write));
        }

        using var locks = new MultiDcLocks(shared.ClientOf(cluster, "busy"), TimeProvider.System, Random.Shared.NextDouble);
        await using var held = await locks.AcquireAsync("default", "busy/job", TimeSpan.FromHours(1));
        var port = (isAtSiloPort ? cluster.Silos[0].Services : cluster.ClientServices).GetRequiredService<OwnSilos>().Find().First();
        var way = new DirectWay(port, "multidc", null, null);
        var request = RequestFor(held) with { Ticket = shared.Office.Issue(TicketHolder.User, "busy") };

        Assert.Equal("Renewed", await AskAsync(way, request));
        Assert.Contains("LoginRequired", await AskAsync(way, request with { Ticket = [] }));
        Assert.Contains("AccessDenied", await AskAsync(way, request with { Ticket = shared.Office.Issue(TicketHolder.User, "neighbour") }));
        Assert.Contains("another system", await AskAsync(way, request with { ClusterId = "other" }));
        Assert.Contains("not know", await AskAsync(way, request with { Locks = [request.Locks[0] with { Group = "default~7" }] }));

        await cluster.Client.Keyspace("default").DeleteAsync(held.Lease.Key);
        Assert.Equal("Renewed Gone", await AskAsync(way, request));
        await held.ReleaseAsync();
        Assert.Equal("Gone", await AskAsync(way, request));
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task A_middleware_that_the_application_adds_after_MultiDc_can_refuse_it()
    {
        var isRefusing = false;
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            SilosPerDatacenter = 1,
            ShardCount = 1,
            ConfigureSilo = silo => silo.Configure<SiloConnectionOptions>(options =>
            {
                options.ConfigureGatewayInboundConnection(pipe => pipe.Use(next => one => isRefusing ? Task.CompletedTask : next(one)));
                options.ConfigureSiloInboundConnection(pipe => pipe.Use(next => one => isRefusing ? Task.CompletedTask : next(one)));
            }),
        });
        var request = new RenewalRequest("other", [], TimeSpan.FromMilliseconds(RenewalWire.MaxTimeoutMs), []);
        var ports = cluster.Silos[0].Services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        foreach (var port in new[] { ports.GatewayPort, ports.SiloPort })
        {
            var way = new DirectWay(new(IPAddress.Loopback, port), "multidc", null, null);
            isRefusing = true;
            await Assert.ThrowsAnyAsync<IOException>(() => AskAsync(way, request));
            isRefusing = false;
            Assert.Contains("another system", await AskAsync(way, request));
        }
    }

    /// <summary>The cut stops ordinary calls only, as a starved pool does.</summary>
    [Fact]
    [Trait("Tier", "long")]
    public async Task The_application_in_a_silo_keeps_its_locks_through_other_silos()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ShardCount = 2, UseTls = true });
        await cluster.WaitUntilAllRunAsync();
        var silo = cluster.Silos[0];
        var links = (DatacenterLinks)silo.Services.GetRequiredService<IDatacenterLinks>();
        links.OwnSilos = silo.Services.GetRequiredService<OwnSilos>();
        var ttl = TimeSpan.FromSeconds(20);
        var kept = new List<DistributedLock>();
        foreach (var some in Enumerable.Range(0, 1500).Chunk(100))
        {
            var locks = silo.Services.GetRequiredService<MultiDcLocks>();
            kept.AddRange(await Task.WhenAll(some.Select(i => locks.AcquireAsync("default", $"kept-{i}", ttl))));
        }

        // Without a ticket, the certificate names the user.
        var ofClient = (DatacenterLinks)cluster.ClientServices.GetRequiredService<IDatacenterLinks>();
        ofClient.OwnSilos = cluster.ClientServices.GetRequiredService<OwnSilos>();
        Assert.Equal("Renewed", await AskAsync(ofClient.FindDirectWays()[0], RequestFor(kept[0])));
        ofClient.OwnSilos = null;

        using var others = new MultiDcLocks(cluster.ClientIn(silo.Datacenter.Value), TimeProvider.System, Random.Shared.NextDouble);
        var cutOff = await others.AcquireAsync("default", "cut off", 1.5 * ttl);
        cluster.Isolate(silo.Datacenter.Value);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(4 * ttl, cutOff.Lost));
        Assert.DoesNotContain(kept, static one => one.Lost.IsCancellationRequested);
    }

    private static RenewalRequest RequestFor(DistributedLock held) => new(
        "multidc", [], TimeSpan.FromMilliseconds(RenewalWire.MaxTimeoutMs),
        [new(((IBindableClient)held.Lease.Client).BoundKeyspace!.Group, held.Lease.Key, held.Lease.Id, held.Token)]);

    private static Task<string> AskAsync(DirectWay way, RenewalRequest request) => Task.Factory.StartNew(
        () =>
        {
            var answers = new List<string>();
            DirectRenewal.Ask(way, request, answer => answers.Add($"{answer.Outcome}{answer.Detail}"));
            return string.Join(' ', answers);
        },
        TaskCreationOptions.LongRunning);
}
