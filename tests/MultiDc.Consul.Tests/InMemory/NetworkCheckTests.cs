using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>HTTP and TCP checks. All of them aim at sockets of the test.</summary>
public sealed class NetworkCheckTests : IAsyncLifetime
{
    private const string Register = "/v1/agent/service/register";

    private MemoryGateway memory = null!;
    private CheckedServer server = null!;

    public async Task InitializeAsync() =>
        (memory, server) = (await MemoryGateway.StartAsync(AllowLoopback), await CheckedServer.StartAsync());

    public async Task DisposeAsync()
    {
        await memory.DisposeAsync();
        await server.DisposeAsync();
    }

    [Theory]
    [InlineData]
    [InlineData("192.0.2.0/24")]
    [InlineData("0.0.0.0/0")]
    public async Task Checks_are_refused_unless_an_operator_has_named_their_network(params string[] networks)
    {
        await using var closed = await MemoryGateway.StartAsync(options => Array.ForEach(networks, options.CheckNetworks.Add));
        foreach (var host in new[] { "127.0.0.1", "localhost", "[::ffff:127.0.0.1]", "2130706433" })
        {
            (await closed.Api.PutAsync(Register, Service("HTTP", $"http://{host}:{server.Port}/"))).Is("400 *CheckNetwork*");
            (await closed.Api.PutAsync(Register, Service("TCP", $"{host}:{server.Port}"))).Is("400 *CheckNetwork*");
        }

        (await closed.Api.GetAsync("/v1/catalog/services")).Is("200 {}");
    }

    [Fact]
    public async Task A_gateway_does_not_run_a_stored_check_that_its_own_networks_forbid()
    {
        await memory.Api.RegisterAsync(Service("HTTP", server.Url));
        await UntilAsync(memory.Api, "passing *");
        await memory.Gateway.DisposeAsync();
        await using var strict = await Gateway.StartAsync(memory.Store.Client, memory.Time, static o => o.CheckNetworks.Add("0.0.0.0/0"));
        await UntilAsync(strict.Api, "critical *not in CheckNetwork*");
    }

    [Fact]
    public async Task Checks_that_cannot_run_are_refused()
    {
        (await memory.Api.PutAsync(Register, Service("GRPC", $"127.0.0.1:{server.Port}"))).Is("400 *GRPC*");
        (await memory.Api.PutAsync(Register, Service("UDP", $"127.0.0.1:{server.Port}"))).Is("400 *UDP*");
        (await memory.Api.PutAsync(Register, Service("HTTP", $"ftp://127.0.0.1:{server.Port}/"))).Is("400 *ftp*");
        (await memory.Api.PutAsync(Register, Service("TCP", "no port"))).Is("400 *host:por*");
        (await memory.Api.PutAsync(Register, Service("HTTP", server.Url, ",\"TTL\":\"1s\""))).Is("400 *TTL*");
        (await memory.Api.PutAsync(Register, Service("HTTP", server.Url, ""","Header":{"X":["a\r\nb"]}"""))).Is("400 *Header*");
        (await memory.Api.PutAsync(Register, $$$"""{"Name":"w","Check":{"HTTP":"{{{server.Url}}}"}}""")).Is("400 *Interval*");
        Assert.Equal(0, server.Connections);
    }

    [Fact]
    public async Task An_HTTP_check_follows_the_status()
    {
        await memory.Api.RegisterAsync(Service("HTTP", server.Url, ""","Method":"POST","Header":{"X-Probe":["p"]},"Body":"hello" """));
        (int, string)[] cases = [(200, "passing"), (429, "warning"), (204, "passing"), (503, "critical")];
        foreach (var (status, result) in cases)
        {
            server.Status = status;
            await UntilAsync(memory.Api, $"{result} *: {status}");
        }

        Assert.Equal(["POST /health p hello"], server.Requests.Distinct());
        (await memory.Api.PutAsync("/v1/agent/check/pass/service:w")).Is("400 *TTL");
    }

    [Theory]
    [InlineData("false", "passing *: 200")]
    [InlineData("true", "critical *: 302")]
    public async Task A_check_follows_a_redirect_unless_that_is_disabled(string isDisabled, string result)
    {
        server.Status = 302;
        await memory.Api.RegisterAsync(Service("HTTP", server.Url, $",\"DisableRedirects\":{isDisabled}"));
        await UntilAsync(memory.Api, result);
    }

    [Fact]
    public async Task Failures_are_a_warning_before_they_are_critical()
    {
        server.Status = 503;
        const string members = ""","Status":"passing","FailuresBeforeWarning":1,"FailuresBeforeCritical":100000""";

        // With this interval, no result ends while the test moves the clock.
        await memory.Api.RegisterAsync(Service("HTTP", server.Url, members).Replace("5s", "24h"));
        await UntilAsync(memory.Api, "warning *");
    }

    [Theory]
    [InlineData(""","TLSSkipVerify":true,"TLSServerName":"db.test" """, "passing *", "db.test 127.0.0.1")]
    [InlineData(""","TLSSkipVerify":true,"Header":{"host":["web.test:1"]}""", "passing *", "web.test web.test")]
    [InlineData(""","TLSSkipVerify":true,"Header":{"Host":["web.test"]},"TLSServerName":"db.test" """, "passing *", "db.test web.test")]
    [InlineData(""","TLSServerName":"db.test" """, "critical *SecureConnectionError", null)]
    public async Task An_HTTPS_check_names_its_server(string members, string result, string? names)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=db.test", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        await using var secure = await CheckedServer.StartAsync(certificate);
        await memory.Api.RegisterAsync(Service("HTTP", $"https://127.0.0.1:{secure.Port}/", members));
        await UntilAsync(memory.Api, result);
        Assert.Equal(names, secure.Names);
    }

    [Fact]
    public async Task A_TCP_check_passes_when_the_port_accepts()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await memory.Api.RegisterAsync(Service("TCP", $"{socket.LocalEndPoint}"));
        await UntilAsync(memory.Api, "critical TCP connect *");
        socket.Listen();
        await UntilAsync(memory.Api, "passing *");
    }

    [Fact]
    public async Task A_server_that_never_answers_is_critical_after_the_timeout()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await memory.Api.RegisterAsync(Service("HTTP", $"http://{silent.LocalEndpoint}/", ""","Timeout":"2s","Status":"passing" """));
        await UntilAsync(memory.Api, "critical *no answer within 2s");
    }

    [Fact]
    public async Task One_gateway_checks_and_another_takes_over_when_it_stops()
    {
        await memory.Api.RegisterAsync(Service("HTTP", server.Url));
        await UntilAsync(memory.Api, "passing *");
        await using var second = await Gateway.StartAsync(memory.Store.CreateClient(), memory.Time, AllowLoopback);
        var (since, before) = (memory.Time.GetUtcNow(), server.Connections);
        await memory.AdvanceUntilAsync(
            "six more checks", TimeSpan.FromSeconds(1), () => Task.FromResult(server.Connections - before), static count => count >= 6);
        Assert.True(memory.Time.GetUtcNow() - since >= TimeSpan.FromSeconds(20), "both gateways check");

        await memory.Gateway.DisposeAsync();
        server.Status = 429;
        await UntilAsync(second.Api, "warning *");
    }

    [Fact]
    public async Task A_result_ends_when_nobody_checks()
    {
        await memory.Api.RegisterAsync(Service("HTTP", server.Url));
        await UntilAsync(memory.Api, "passing *");
        await memory.Gateway.DisposeAsync();
        await using var reader = await Gateway.StartAsync(memory.Store.Client, memory.Time);
        memory.Time.Advance(TimeSpan.FromSeconds((2 * 5) + 10 + 1.1));
        await reader.Api.UntilAsync("/v1/health/checks/w", "*.Status", "200 [critical]");
    }

    private static void AllowLoopback(MultiDcConsulOptions options) => options.CheckNetworks.Add("127.0.0.0/8");

    private static string Service(string kind, string target, string more = "") =>
        $$"""{"Name":"w","Check":{"{{kind}}":"{{target}}","Interval":"5s"{{more}} } }""";

    private Task<Answer> UntilAsync(Api api, string pattern) => memory.AdvanceUntilAsync(
        $"the check is {pattern}", TimeSpan.FromSeconds(1), () => api.GetAsync("/v1/health/checks/w"),
        seen => Like.Matches($"200 {pattern}", seen.Pick("0.Status 0.Output")));
}
