using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Identity;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Access;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Access;

/// <summary>A cluster whose silos enforce rights. Its clients log in as the administrator <c>root</c>, by a certificate.</summary>
public sealed class AccessCluster : IAsyncLifetime
{
    private const string Key = "access-access-access-access-access-access";

    private readonly TestAuthority authority = new("ours");
    private MultiDcTestCluster? cluster;

    /// <summary>The cluster.</summary>
    public MultiDcTestCluster Cluster => cluster!;

    /// <summary>The CA that the silos trust.</summary>
    internal TestAuthority Authority => authority;

    /// <summary>Issues tickets as the silos do.</summary>
    internal TicketIssuer Office { get; } = new("multidc", Key, TimeProvider.System);

    /// <summary>Every silo takes part in checks, also as the second of its datacenter.</summary>
    public async Task InitializeAsync()
    {
        cluster = await StartAsync(AccessMode.Enforce, ["dc1"]);
        await cluster.WaitUntilAllRunAsync();
    }

    /// <summary>Starts another one.</summary>
    internal Task<MultiDcTestCluster> StartAsync(
        AccessMode mode, IReadOnlyList<string> datacenters, int silosPerDatacenter = 2) => BriefCluster.StartAsync(new()
    {
        Datacenters = datacenters,
        SilosPerDatacenter = silosPerDatacenter,
        ShardCount = 2,
        ConfigureSiloOptions = options =>
        {
            options.SiloKey = Key;
            options.Access.Mode = mode;
            options.Access.Administrators.Add("root");
        },
        ConfigureSilo = silo => silo.Services.AddSingleton(new TrustedAuthorities(() => authority.Trusted)),
        ConfigureClientServices = services => services.AddSingleton<ITicketSource>(provider => TicketsOf(provider, "root")),
    });

    /// <summary>Logs in as a user.</summary>
    internal CertificateTickets TicketsOf(IServiceProvider provider, string user)
    {
        var siloName = user.EndsWith(".dc.multidc", StringComparison.Ordinal) ? user : null;
        var certificate = authority.Issue($"CN={user}", until: DateTimeOffset.UtcNow.AddYears(1), dnsName: siloName);
        return new(
            provider.GetRequiredService<IDatacenterLinks>(), () => new(certificate, []), TimeProvider.System,
            provider.GetRequiredService<ILogger<CertificateTickets>>());
    }

    /// <summary>A client of its own, which logs in as a user.</summary>
    internal IMultiDcClient ClientOf(MultiDcTestCluster cluster, string user)
    {
        var services = cluster.ClientServices;
        var links = new TicketedLinks(services.GetRequiredService<IDatacenterLinks>(), TicketsOf(services, user));
        return new MultiDcClient(
            links, new(links, TimeProvider.System, NullLogger<RingCache>.Instance),
            new(links, new(), TimeProvider.System, Random.Shared.NextDouble, NullLogger<ShardRouter>.Instance),
            new() { DefaultTimeout = TimeSpan.FromMinutes(1) }, TimeProvider.System, Random.Shared.NextDouble);
    }

    /// <summary>The grain through which administrators change rights.</summary>
    internal static IAccessGrain RightsOf(MultiDcTestCluster cluster) => new TicketedAccess(
        cluster.Grains.GetGrain<IAccessGrain>("any"), cluster.ClientServices.GetRequiredService<ITicketSource>());

    /// <summary>Grants roles, and waits until all silos know them. Each silo learns of a grant at its own time.</summary>
    internal static async Task GrantAsync(MultiDcTestCluster cluster, params AccessRole[] roles)
    {
        foreach (var role in roles)
        {
            // The grain is called directly, so nothing else repeats a call that a busy silo has refused.
            var reply = await cluster.WaitAsync(
                "the grant is served", () => RightsOf(cluster).GrantAsync(role),
                static one => one.Failure is not Rejected { Reason: RejectionReason.Overloaded }, static one => $"{one.Failure}");
            Assert.Null(reply.Failure);
        }

        await WaitUntilGrantedAsync(cluster, roles);
    }

    /// <summary>Returns when all running silos know the roles.</summary>
    internal static Task WaitUntilGrantedAsync(MultiDcTestCluster cluster, params AccessRole[] roles) => cluster.WaitAsync(
        "all silos know the roles",
        () => Task.FromResult(cluster.Silos.Count(
            silo => silo.IsUp && !roles.All(silo.Services.GetRequiredService<AccessKeeper>().Policy.Record.Roles.Contains))),
        static missing => missing == 0, static missing => $"{missing} do not");

    /// <summary>The grain for tokens, as an HTTP API gets it from its client.</summary>
    internal static ITokenGrain TokensOf(IMultiDcClient client) =>
        client.Links is { } links && links.TryGetLink(links.Local, out var link)
            && link.TryGetGrain<ITokenGrain>(links.Local.Value, out var grain)
            ? grain : throw new InvalidOperationException("the client is not connected");

    /// <summary>Returns when all silos can say who a visitor is.</summary>
    internal static Task WaitUntilTokensAreReadAsync(MultiDcTestCluster cluster) => cluster.WaitAsync(
        "all silos have read rights and tokens",
        () => Task.FromResult(cluster.Silos.Where(static silo => silo.IsUp).Select(static silo => silo.Services).All(
            static silo => silo.GetRequiredService<TokenKeeper>().IsReady && silo.GetRequiredService<AccessKeeper>().IsReady)),
        static all => all, static _ => "not all have");

    /// <summary>A client of Orleans, without MultiDc. It has not logged in.</summary>
    internal static async Task<IHost> ConnectAsync(MultiDcTestCluster cluster, Action<IClientBuilder>? configure = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans =>
        {
            orleans.UseStaticClustering(new IPEndPoint(IPAddress.Loopback, cluster.Silos[0].GatewayPort));
            orleans.Configure<ClusterOptions>(names => (names.ClusterId, names.ServiceId) = (cluster.OrleansId, cluster.OrleansId));
            configure?.Invoke(orleans);
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public async Task DisposeAsync()
    {
        await Cluster.DisposeAsync();
        authority.Dispose();
    }
}

/// <summary>All tests that share this cluster.</summary>
[CollectionDefinition(Name)]
public sealed class AccessTests : ICollectionFixture<AccessCluster>
{
    public const string Name = "access";
}
