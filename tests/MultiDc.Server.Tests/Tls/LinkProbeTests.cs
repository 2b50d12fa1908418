using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Diagnostics.Reconnecting;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Server.Tests.Trust;
using MultiDc.Testing;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Links;

namespace MultiDc.Server.Tests.Tls;

/// <summary>Link probes against the real ports of one stretched cluster with TLS.</summary>
[Trait("Tier", "cluster")]
public sealed class LinkProbeTests(LinkProbeTests.ProbedCluster shared) : IClassFixture<LinkProbeTests.ProbedCluster>
{
    private TestSilo Caller => shared.Cluster.Silos[1];

    private TestSilo Called => shared.Cluster.Silos[2];

    private string Gateway => $"127.0.0.1:{Called.GatewayPort}";

    private string SystemName => Caller.Services.GetRequiredService<SiloSettings>().Options.ClusterId;

    [Fact]
    public async Task A_CA_that_is_renewed_in_one_datacenter_is_reported_until_all_silos_trust_both()
    {
        var (odd, old) = (shared.Cluster.Silos[0], shared.Certificates);
        using var renewed = new TestCertificates(ProbedCluster.Authority);
        var settings = odd.Services.GetRequiredService<SiloSettings>().Options.Tls;

        // The CA comes first, and does not fit the certificate.
        var bothCas = $"{File.ReadAllText(old.CaFile)}\n{File.ReadAllText(renewed.CaFile)}";
        File.Copy(renewed.CaFile, settings.CaFile!, overwrite: true);
        await UntilReasonsAsync(reasons => reasons.Contains($"silo {odd.Name} could not start again: the certificate in "));

        // Without the old CA, this silo would close its open connections.
        File.WriteAllText(settings.CaFile!, bothCas);
        File.Copy(renewed.OfSilos(odd.Datacenter.Value), settings.CertificateFile!, overwrite: true);
        var reasons = await UntilReasonsAsync(reasons => reasons.Contains($"could not reconnect to silo {Caller.Name} ")
            && !reasons.Contains("could not start again"));
        Assert.Matches(@"issued by 'CN=shop-ca' \(key ID [0-9A-F:]+\), .* 'CN=shop-ca' \(key ID [0-9A-F:]+, SHA-256 fingerprint ", reasons);
        var safety = Caller.Services.GetRequiredService<StopSafety>();
        await UntilAsync("the link is the only obstacle", () => safety.FindObstacleOrLinkAtRiskAsync(default), static one =>
            one?.Contains("could not reconnect") == true);
        await UntilAsync("pods stay ready", () => safety.FindObstacleAsync(default), static one => one is null);
        Assert.Equal(ServiceState.NoReserve, Caller.Services.GetRequiredService<SystemWatch>().Current!.Overview.State);

        old.Trust(old, renewed);
        await UntilReasonsAsync(static reasons => reasons.Length == 0);
    }

    [Fact]
    public async Task A_load_balancer_may_lead_to_any_silo_of_the_cluster()
    {
        var open = AddressOf(shared.Cluster.Silos[0]);
        await UntilAsync("a probe works", () => TestAsync(Gateway, open), static failure => failure is null);
        await UntilAsync("a handshake alone works", () => TestAsync(Gateway, null), static failure => failure is null);
    }

    [Fact]
    public Task A_silo_that_does_not_know_the_one_in_use_is_a_conflict()
    {
        var open = AddressOf(Called);
        var stranger = SiloAddress.New(open.Endpoint, open.Generation - 1);
        return ExpectAsync(LinkFault.Conflict, "second silo", () => TestAsync(Gateway, stranger));
    }

    [Fact]
    public Task Another_key_is_named() => ExpectAsync(
        LinkFault.Key, "different MultiDc:SiloKey", () => TestAsync(Gateway, AddressOf(Called), TestGate.Of(new('x', 32), SystemName)));

    [Fact]
    public Task A_name_that_was_deleted_is_named() =>
        ExpectAsync(LinkFault.Dns, "the name gone.example cannot be resolved", () => TestAsync("gone.example:1", AddressOf(Called)));

    [Fact]
    public Task A_port_that_refuses_connections_is_named() =>
        ExpectAsync(LinkFault.Network, "connection refused", () => TestAsync($"127.0.0.1:{TestPorts.Next()}", AddressOf(Called)));

    [Fact]
    public async Task A_load_balancer_without_targets_is_named()
    {
        await using var balancer = new TcpBalancer(new(IPAddress.Loopback, 0), static () => []);
        await ExpectAsync(LinkFault.Network, "closed the connection", () => TestAsync($"{balancer.Endpoint}", AddressOf(Called)));
    }

    [Fact]
    public async Task A_port_that_stays_silent_is_a_timeout()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new FakeTimeProvider();
        var testing = TestAsync($"{silent.LocalEndpoint}", AddressOf(Called), time: time);
        time.Advance(ProbeDialer.Patience);
        Assert.Equal(new(LinkFault.Network, $"no answer from {silent.LocalEndpoint} within 10 s"), await testing);
    }

    /// <param name="asksWho">False for a silo that gets only a handshake.</param>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_certificate_that_only_the_other_end_refuses_is_named(bool asksWho)
    {
        using var stranger = new TestCertificates("stranger");
        stranger.Trust(stranger, shared.Certificates);
        var options = new MultiDcTopologyOptions { Datacenter = "far", Datacenters = { new() { Name = "far" } } };
        stranger.Configure(options.Tls, stranger.OfSilos("far"));
        using var metrics = new LinkMetrics(null);
        using var security = ConnectionSecurity.OfSilo(options, TimeProvider.System, metrics, NullLoggerFactory.Instance);
        await ExpectAsync(
            LinkFault.Certificate, "it refuses this connection: your certificate was issued by 'CN=stranger'",
            () => TestAsync(Gateway, asksWho ? AddressOf(Called) : null, security: security));
    }

    [Fact]
    public async Task A_discovered_address_with_the_certificate_of_another_datacenter_gets_neither_a_question_nor_a_complaint()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var discovered = new SiloGateway(SiloAddress.New(IPAddress.Loopback, 11_111, 1), ((IPEndPoint)listener.LocalEndpoint).Port);
        var testing = Caller.Services.GetRequiredService<ProbeDialer>()
            .TestDiscoveredAsync(new() { Name = "far", Gateways = [Gateway] }, discovered, CancellationToken.None);

        using var accepted = await listener.AcceptTcpClientAsync();
        await using var encrypted = new SslStream(accepted.GetStream());
        using var certificate = X509Certificate2.CreateFromPemFile(shared.Certificates.OfSilos("near"));
        await encrypted.AuthenticateAsServerAsync(certificate, false, SslProtocols.Tls12, checkCertificateRevocation: false);

        Assert.Equal(0, await encrypted.ReadAsync(new byte[1]));
        Assert.Equal(LinkFault.Certificate, (await testing)?.Fault);
        Assert.Contains("far.dc.multidc", (await testing)!.Cause);
    }

    private static SiloAddress AddressOf(TestSilo silo) => silo.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    // A probe may time out on a busy machine, which is why silos repeat it too.
    private static Task<ProbeFailure?> ExpectAsync(LinkFault fault, string cause, Func<Task<ProbeFailure?>> test) =>
        UntilAsync($"{fault}: {cause}", test, failure => failure?.Fault == fault && failure.Cause.Contains(cause));

    private static Task<T> UntilAsync<T>(string what, Func<Task<T>> look, Func<T, bool> isGood) =>
        Poll.UntilAsync(what, look, isGood, static seen => $"{seen}", MultiDcTestCluster.Patience);

    private Task<ProbeFailure?> TestAsync(
        string gateway, SiloAddress? open, SiloAuthenticator? gate = null, ConnectionSecurity? security = null, TimeProvider? time = null)
    {
        var dialer = new ProbeDialer(
            SystemName, security ?? Caller.Services.GetRequiredService<ConnectionSecurity>(),
            gate ?? Caller.Services.GetRequiredService<SiloAuthenticator>(), new NoNames(), time ?? TimeProvider.System);
        var datacenter = new DatacenterOptions { Name = Called.Datacenter.Value, OrleansClusterId = shared.Cluster.OrleansId };
        return dialer.TestGatewayAsync(datacenter, gateway, open, CancellationToken.None);
    }

    private Task<string> UntilReasonsAsync(Func<string, bool> isGood) => UntilAsync(
        "the verdict",
        async () =>
        {
            foreach (var silo in shared.Cluster.Silos)
            {
                silo.Services.GetRequiredService<ConnectionSecurity>().Files!.Look();
            }

            var verdict = SurvivalVerdict.Of(await Caller.Services.GetRequiredService<SystemWatch>().LookAgainAsync());
            Assert.Equal(verdict.Reasons.IsEmpty, verdict.Survives);
            return string.Join("; ", verdict.Reasons);
        },
        isGood);

    /// <summary>Three silos that probe each other often. The first one has certificate files of its own.</summary>
    public sealed class ProbedCluster : IAsyncLifetime, IDisposable
    {
        public const string Authority = "shop-ca";

        private readonly TemporaryFolder folder = new();

        public TestCertificates Certificates { get; } = new(Authority);

        public MultiDcTestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await BriefCluster.StartAsync(new()
        {
            SilosPerDatacenter = 1,
            ShardCount = 1,
            ConfigureSiloOptions = options =>
            {
                Certificates.Configure(options.Tls, Certificates.OfSilos(options.Datacenter));
                options.Insecure = true;
                if (options.Datacenter == options.Datacenters[0].Name)
                {
                    options.Tls.CaFile = folder.File("ca.pem", File.ReadAllText(Certificates.CaFile));
                }
            },
            ConfigureSilo = static silo => silo.Services.AddSingleton(Periods.Short with { LinkProbe = TimeSpan.FromSeconds(1) }),
            ConfigureClient = options => Certificates.Configure(options.Tls, Certificates.OfClient(options.Datacenter + "-client")),
        });

        public async Task DisposeAsync() => await Cluster.DisposeAsync();

        public void Dispose()
        {
            Certificates.Dispose();
            folder.Dispose();
        }
    }

    private sealed class NoNames : INameResolver
    {
        public Task<IPAddress[]> ResolveAsync(string name) => throw new SocketException((int)SocketError.HostNotFound);
    }
}
