using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Tls;

/// <summary>Who is refused, and that both sides say why. The silo is real, and so are the certificates.</summary>
/// <remarks>The silo logs the same refusal only once, so each test has a user of its own.</remarks>
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class RefusedConnectionTests(RefusedConnectionTests.OneSilo shared)
    : IClassFixture<RefusedConnectionTests.OneSilo>, IDisposable
{
    private readonly TestCertificates own = shared.Own;
    private readonly TestCertificates other = new("other");
    private readonly ShiftedClock clock = shared.Clock;
    private readonly MultiDcTestCluster cluster = shared.Cluster;

    public void Dispose()
    {
        clock.Shift = TimeSpan.Zero;
        other.Dispose();
    }

    [Fact]
    public async Task With_a_certificate_of_the_CA_everything_works()
    {
        await using var client = new TlsClient(cluster, tls => own.Configure(tls, own.OfClient("ida")));
        Assert.IsType<Applied>(await client.Client.PutAsync("default", "allowed", "v"));
        Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "allowed", "w"));
    }

    [Fact]
    public async Task A_client_of_another_CA_is_refused()
    {
        other.Trust(other, own);
        await RefusedAsync(
            tls => other.Configure(tls, other.OfClient("eve")),
            "it refuses this connection: your certificate was issued by 'CN=other', which is not one of the CAs that are trusted",
            "on the port Gateway: its certificate 'CN=eve' was issued by 'CN=other'");
    }

    [Fact]
    public async Task A_client_that_trusts_another_CA_refuses_the_silo() => await RefusedAsync(
        tls => other.Configure(tls, other.OfClient("fay")),
        "its certificate was issued by 'CN=own', which is not one of the CAs that are trusted here: 'CN=other'",
        "on the port Gateway: its certificate 'CN=fay' was issued by 'CN=other'");

    [Fact]
    public async Task A_silo_of_another_datacenter_is_refused() => await RefusedAsync(
        tls => own.Configure(tls, own.OfClient("cal")),
        "its certificate is for 'dc1.dc.multidc', and not for 'dc9.dc.multidc'",
        "it refuses this connection: your certificate is for 'dc1.dc.multidc', and not for 'dc9.dc.multidc'",
        datacenter: "dc9");

    [Fact]
    public async Task An_expired_certificate_is_refused()
    {
        var now = DateTimeOffset.UtcNow;
        var certificate = own.OfClient("dan", now.AddDays(-2), now.AddDays(1));
        clock.Shift = TimeSpan.FromDays(2);
        await RefusedAsync(
            tls => own.Configure(tls, certificate),
            "it refuses this connection: your certificate has expired: it was valid until",
            "on the port Gateway: its certificate 'CN=dan' has expired");
    }

    [Fact]
    public async Task A_certificate_that_is_not_valid_yet_is_refused()
    {
        var now = DateTimeOffset.UtcNow;
        var certificate = own.OfClient("hal", now.AddHours(-1), now.AddDays(1));
        clock.Shift = TimeSpan.FromHours(-2);
        await RefusedAsync(
            tls => own.Configure(tls, certificate),
            "it refuses this connection: your certificate is not valid yet: it is valid from",
            "on the port Gateway: its certificate 'CN=hal' is not valid yet");
    }

    [Theory]
    [InlineData("ben")]
    [InlineData("dc1.dc.multidc")] // a user's name is no DNS name
    public async Task A_clients_certificate_is_refused_on_the_port_for_silos(string user)
    {
        var port = cluster.Silos[0].Services.GetRequiredService<IOptions<EndpointOptions>>().Value.SiloPort;
        await RefusedAsync(
            tls => own.Configure(tls, own.OfClient(user)),
            "and not for 'dc1.dc.multidc'. This port is only for silos",
            $"on the port Silo: its certificate 'CN={user}' is for 'CN={user}'",
            portOf: _ => port);
    }

    [Fact]
    public async Task A_client_without_TLS_is_refused() => await RefusedAsync(
        static _ => { },
        "it refuses this connection: only connections with TLS are accepted",
        "on the port Gateway: it does not use TLS");

    [Fact]
    public async Task An_Orleans_client_of_the_cluster_does_not_try_for_minutes()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans =>
        {
            orleans.UseStaticClustering(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, cluster.Silos[0].GatewayPort));
            orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (cluster.OrleansId, cluster.OrleansId));
            orleans.UseMultiDc(options =>
            {
                options.Datacenter = "dc1";
                options.Datacenters.Add(new() { Name = "dc1" });
                other.Configure(options.Tls, other.OfClient("gus"));
            });
        });
        using var host = builder.Build();

        // Orleans by itself would try 15 times, which takes three minutes.
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync().WaitAsync(MultiDcTestCluster.Patience));
        Assert.Contains("its certificate was issued by 'CN=own'", failure.ToString(), StringComparison.Ordinal);
    }

    private async Task RefusedAsync(
        Action<TlsSettings> configure, string atTheClient, string atTheSilo, string datacenter = "dc1", Func<TestSilo, int>? portOf = null)
    {
        await using var client = new TlsClient(cluster, configure, [datacenter], portOf);
        var refused = Assert.IsType<Rejected>(await client.Client.PutAsync("default", "k", "v"));
        Assert.Contains(atTheClient, refused.Detail, StringComparison.Ordinal);
        await cluster.WaitAsync(
            "the silo has logged it",
            () => Task.FromResult(cluster.Log.Lines.Count(line => line.Contains(atTheSilo, StringComparison.Ordinal))),
            static count => count > 0,
            static count => $"{count} lines");
        Assert.Null(Assert.IsType<ReadServed>(await cluster.Client.GetAsync("default", "k")).Entry);
    }

    public sealed class OneSilo : IAsyncLifetime
    {
        public TestCertificates Own { get; } = new("own");

        public MultiDcTestCluster Cluster { get; private set; } = null!;

        internal ShiftedClock Clock { get; } = new();

        public async Task InitializeAsync() => Cluster = await BriefCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            SilosPerDatacenter = 1,
            ShardCount = 1,
            ConfigureSiloOptions = options =>
            {
                Own.Configure(options.Tls, Own.OfSilos("dc1"));
                options.Insecure = true;
            },
            ConfigureClient = options => Own.Configure(options.Tls, Own.OfClient("ann")),

            // The silo reads certificates by a clock that tests can set.
            ConfigureSilo = silo => silo.Services.AddSingleton(provider => ConnectionSecurity.OfSilo(
                provider.GetRequiredService<IOptions<MultiDcOptions>>().Value,
                Clock,
                provider.GetRequiredService<LinkMetrics>(),
                provider.GetRequiredService<ILoggerFactory>())),
        });

        public async Task DisposeAsync()
        {
            await Cluster.DisposeAsync();
            Own.Dispose();
        }
    }

    internal sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
