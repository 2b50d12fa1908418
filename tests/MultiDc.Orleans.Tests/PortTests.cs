using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Testing;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Who can use the Orleans ports of an application.</summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class PortTests(SharedSystem system)
{
    private static readonly string[] Patient = ["MultiDc:Orleans:LeaseTime=1m", "MultiDc:Orleans:StartupTimeout=5m"];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly MultiDcTestCluster cluster = system.Cluster;

    [Fact]
    public async Task Silos_and_a_web_tier_connect_with_their_own_permissions_until_those_are_revoked()
    {
        var layout = ApplicationLayout.Of("gate", null, null);
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync(layout.Keyspace, 1));
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync(layout.MembershipKeyspace, 1));
        var users = new Dictionary<string, TestUser>();
        foreach (var role in layout.DescribeRoles())
        {
            users[role.User] = await cluster.AddUserAsync(role.User, role.Keyspace, role.Prefix, role.Right);
        }

        var log = new LogLines();
        using var first = await StartSiloAsync(users["gate"], silo => silo.UseMultiDcApplication("gate").Services.AddLogging(AddLog));
        using var second = await StartSiloAsync(users["gate"], static silo => silo.UseMultiDcApplication("gate"));
        using var web = await StartClientAsync(users["web@gate"], static client => client.UseMultiDcApplication("gate"));
        await first.Cart().AddAsync("tea");
        await web.Cart().AddAsync("milk");
        Assert.Equal("tea, milk in gate-dc1", await second.Cart().DescribeAsync());

        var (siloPort, gateway) = PortsOf(first);
        var other = await cluster.AddUserAsync("other", "default", "");
        Assert.Contains("only connections with TLS", await PortProbe.GreetWithoutTlsAsync(gateway));
        Assert.Contains("only connections with TLS", await PortProbe.GreetWithoutTlsAsync(siloPort));
        await UntilRefusedAsync(gateway, other, "user 'other', who is no client of application 'gate'");
        await UntilRefusedAsync(siloPort, users["web@gate"], "user 'web@gate', who is no silo of application 'gate'");

        Assert.True(cluster.Client.Links!.TryGetLink(new("dc1"), out var link));
        Assert.True(link.TryGetGrain<IAccessGrain>("dc1", out var access));
        Assert.Null((await access.RevokeAsync("web@gate", null, null)).Failure);
        await UntilAsync("the web tier's connection ends", () => log.Of(6380).Any(static line => line.Contains("web@gate")));
        await UntilRefusedAsync(gateway, users["web@gate"], "who is no client");
        await Poll.UntilAsync(
            "the web tier's calls fail", () => Record.ExceptionAsync(() => web.Cart().DescribeAsync()),
            static failure => failure is not null, static _ => "they succeed", Patience);
        Assert.Equal("tea, milk in gate-dc1", await second.Cart().DescribeAsync());
        await web.StopAsync();
        await Task.WhenAll(first.StopAsync(), second.StopAsync());

        void AddLog(ILoggingBuilder logging) => logging.AddProvider(log);
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task An_admitted_client_can_do_what_that_of_Orleans_can_but_cannot_act_as_a_silo()
    {
        string[] settings = ["MultiDc:Application=masks", "Orleans:ClusterId=masks"];
        var log = new LogLines();
        using var silo = await StartSiloAsync(
            null, silo => silo.UseMultiDcClustering().Services.AddLogging(logging => logging.AddProvider(log)), settings);
        var address = silo.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();
        using (var honest = await ConnectAsync())
        {
            var (grains, echo) = (honest.Services.GetRequiredService<IGrainFactory>(), new Echo());
            var observer = grains.CreateObjectReference<IEcho>(echo).GetGrainId();
            Assert.Single(await grains.GetGrain<IManagementGrain>(0).GetHosts());
            Assert.Equal(7, await silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IEcho>(observer).RepeatAsync(7));
            GC.KeepAlive(echo);
            Assert.Empty(log.Of(6380));
            await honest.StopAsync();
        }

        await RefusedAsync(GrainId.Create("cart", "ann"), null);
        await RefusedAsync(GrainId.Create("sys.client", $"hosted-{address}"), null);
        await RefusedAsync(null, GrainId.Create("sys.svc.migrator", address));

        Assert.Equal(1, await CounterOf(silo).AddAsync());
        await silo.StopAsync();

        Task<IHost> ConnectAsync() => StartClientAsync(null, static client => client.UseMultiDcClustering(), settings);

        async Task RefusedAsync(GrainId? sender, GrainId? receiver)
        {
            var before = log.Of(6380).Length;
            using var client = await ConnectAsync();
            if (sender is { } mask)
            {
                SetSender(client, mask);
            }

            var grains = client.Services.GetRequiredService<IGrainFactory>();
            var call = grains.GetGrain<ICounterGrain>(receiver ?? CounterOf(client).GetGrainId()).AddAsync();
            call.Ignore();
            await UntilAsync("the call ends", () => call.IsCompleted || log.Of(6380).Length > before);
            Assert.True(log.Of(6380).Length > before, $"violation: a message from '{sender}' to '{receiver}' was passed on");
            await client.StopAsync();
        }
    }

    [Fact]
    public async Task With_only_global_grains_a_client_connects_to_silos_of_its_own_application_and_to_no_others()
    {
        const string Own = "MultiDc:Application=bare";
        using var silo = await StartSiloAsync(
            await cluster.AddUserAsync("bare", "default", "bare/"),
            static silo => silo.UseLocalhostClustering(TestPorts.Next(), TestPorts.Next()).AddMultiDcGrainStorageAsDefault()
                .UseMultiDcGlobalGrains(
                    static global => (global.AllApplicationGrains, global.LeaseTime) = (false, TimeSpan.FromMinutes(1))),
            Own);
        var gateway = PortsOf(silo).Gateway;
        var user = await cluster.AddUserAsync("visitor", "default", "bare/clients/");

        using var client = await StartClientAsync(user, Connect, Own);
        var refusal = await Assert.ThrowsAnyAsync<OrleansException>(() => StartClientAsync(user, Connect, "MultiDc:Application=another"));

        Assert.Equal(1, await CounterOf(client).AddAsync());
        Assert.Contains("user 'bare', who is no silo of application 'another'", $"{refusal}");
        Assert.StartsWith(PortProbe.Refusal, await PortProbe.GreetWithoutTlsAsync(gateway));
        await client.StopAsync();
        await silo.StopAsync();

        void Connect(IClientBuilder builder) => builder.UseLocalhostClustering(gateway.Port).UseMultiDcGlobalGrains()
            .UseConnectionRetryFilter(static async (failure, stop) =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200), stop);
                return !$"{failure}".Contains("is no silo");
            });
    }

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task An_application_that_calls_UseTls_keeps_its_own_setup()
    {
        using var certificates = new TestCertificates("own");
        using var certificate = X509Certificate2.CreateFromPemFile(certificates.OfSilos("own"));
        string[] settings = ["MultiDc:Application=own", "Orleans:ClusterId=own"];
        using var silo = await StartSiloAsync(null, silo => silo.UseMultiDcClustering().UseTls(certificate, Configure), settings);
        using var client = await StartClientAsync(null, client => client.UseTls(certificate, Configure).UseMultiDcClustering(), settings);

        Assert.Equal(1, await CounterOf(client).AddAsync());
        Assert.DoesNotContain(PortProbe.Refusal, await PortProbe.GreetAsync(PortsOf(silo).Gateway, certificates.OfClient("ann")));
        await client.StopAsync();
        await silo.StopAsync();

        static void Configure(TlsOptions options)
        {
            options.AllowAnyRemoteCertificate();
            options.OnAuthenticateAsClient = static (_, each) => each.TargetHost = "own";
        }
    }

    [Fact]
    public async Task A_silo_that_hosts_MultiDc_keeps_its_other_users_from_the_grains_of_the_application()
    {
        var gateway = IPEndPoint.Parse(cluster.SettingsFor("dc1")["MultiDc:Datacenters:0:Gateways:0"]!);
        using var own = await StartClientAsync(await cluster.AddUserAsync("guest", "default", "default/clients/"), Connect);
        using var other = await StartClientAsync(await cluster.AddUserAsync("neighbor", "default", "neighbor/"), Connect);
        await other.Services.GetRequiredService<IMultiDcClient>().Keyspace("default").WithTimeout(Patience).PutAsync("neighbor/a", "1");

        var call = CounterOf(other).AddAsync();
        call.Ignore();
        await UntilAsync("the call ends", () => call.IsCompleted || cluster.Log.Lines.Any(IsRefusal));

        Assert.Equal(1, await CounterOf(own).AddAsync());
        Assert.Contains(cluster.Log.Lines, IsRefusal);
        await Task.WhenAll(own.StopAsync(), other.StopAsync());

        void Connect(IClientBuilder client) => client.UseStaticClustering(gateway).UseMultiDc();

        static bool IsRefusal(string line) => line.Contains("user 'neighbor', who is no client of application 'default'");
    }

    private static void SetSender(IHost client, GrainId sender)
    {
        var runtime = client.Services.GetRequiredService(typeof(IClusterClient).Assembly.GetType("Orleans.OutsideRuntimeClient", true)!);
        var address = runtime.GetType().GetProperty("CurrentActivationAddress")!;
        var own = (GrainAddress)address.GetValue(runtime)!;
        address.SetValue(runtime, new GrainAddress { SiloAddress = own.SiloAddress, GrainId = sender, ActivationId = own.ActivationId });
    }

    private static ICounterGrain CounterOf(IHost host) => host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICounterGrain>("ann");

    private static (IPEndPoint Silo, IPEndPoint Gateway) PortsOf(IHost silo)
    {
        var ports = silo.Services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        return (new(IPAddress.Loopback, ports.SiloPort), new(IPAddress.Loopback, ports.GatewayPort));
    }

    private static Task<bool> UntilAsync(string what, Func<bool> isTrue) =>
        Poll.UntilAsync(what, () => Task.FromResult(isTrue()), static seen => seen, static _ => "not yet", Patience);

    // On a busy machine, the first refusal may only say that MultiDc has not answered yet. An admission fails at once.
    private static Task<string> UntilRefusedAsync(IPEndPoint port, TestUser user, string reason) => Poll.UntilAsync(
        reason,
        async () =>
        {
            var answer = await PortProbe.GreetAsync(port, user.CertificateFile);
            Assert.StartsWith(PortProbe.Refusal, answer);
            return answer;
        },
        answer => answer.Contains(reason), static answer => answer, Patience);

    private static async Task<IHost> StartAsync(HostApplicationBuilder builder)
    {
        var host = builder.Build();
        try
        {
            using var patience = new CancellationTokenSource(Patience);
            await host.StartAsync(patience.Token);
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    private Task<IHost> StartSiloAsync(TestUser? user, Action<ISiloBuilder> configure, params string[] settings) =>
        StartAsync(Hosts.Begin(cluster.SettingsFor("dc1", user), [.. settings, .. Patient]).UseOrleans(configure));

    private Task<IHost> StartClientAsync(TestUser? user, Action<IClientBuilder> configure, params string[] settings) =>
        StartAsync(Hosts.Begin(cluster.SettingsFor("dc1", user), [.. settings, .. Patient]).UseOrleansClient(configure));
}
