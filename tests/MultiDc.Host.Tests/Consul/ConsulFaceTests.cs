using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using MultiDc.CommandLine.Certificates;
using MultiDc.Host.Tests.NameServer;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Consul;

/// <summary><c>multidc run --consul</c> with a real silo.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class ConsulFaceTests : IDisposable
{
    public const string Said = "Consul's API is at ";

    private readonly TemporaryFolder folder = new();
    private readonly CancellationTokenSource patience = new(TimeSpan.FromMinutes(3));

    private string Data => Path.Combine(folder.Path, "data");

    public void Dispose()
    {
        folder.Dispose();
        patience.Dispose();
    }

    [Fact]
    public async Task Beyond_loopback_it_serves_Https_to_users_with_a_token_or_a_certificate()
    {
        var certificates = new CertificateFolder(Path.Combine(folder.Path, "certs"), TimeProvider.System);
        certificates.CreateAuthority();
        var (ca, own) = (Path.Combine(folder.Path, "certs", "ca.pem"), certificates.IssueForSilos("dc1", TimeSpan.FromDays(1)).Path);
        var admin = certificates.IssueForClient("admin", TimeSpan.FromDays(1)).Path;
        var lost = certificates.IssueForClient("lost", TimeSpan.FromDays(1)).Path;
        using var revoked = X509Certificate2.CreateFromPemFile(lost);
        var (ports, dns) = (FreePorts.Find(), new IPEndPoint(IPAddress.Loopback, Testing.TestPorts.Next()));
        await using var silo = RunningSilo.Begin(folder.Path, [
            .. RunningSilo.Settings(
                ports, Data, $"MultiDc:Tls:CaFile={ca}", $"MultiDc:Tls:CertificateFile={own}",
                $"MultiDc:Tls:RevokedFile={folder.File("revoked.txt", revoked.SerialNumber)}", "MultiDc:Access:Mode=Enforce",
                "MultiDc:Access:Administrators:0=admin", $"MultiDc:SiloKey={new string('k', 32)}"),
            "--consul", "0.0.0.0:0", "--dns", $"{dns}", "--set", "Dns:User=finder"]);
        await silo.SaysAsync(Said);
        var address = new UriBuilder(silo.Out[(silo.Out.IndexOf(Said, StringComparison.Ordinal) + Said.Length)..].Split()[0])
        {
            Host = "127.0.0.1",
        }.Uri;
        Assert.Equal("https", address.Scheme);

        await AccessAsync("grant", "shop", "write", "consul", "--prefix", "kv/shop/");
        var token = await AccessAsync("token", "create", "shop");
        await ExpectAsync(HttpStatusCode.OK, "shop/a", token, null);
        await ExpectAsync(HttpStatusCode.Forbidden, "other", token, null);
        await ExpectAsync(HttpStatusCode.Forbidden, "shop/a", null, null);
        await ExpectAsync(HttpStatusCode.OK, "other", null, admin);
        Assert.Contains("is revoked", await ExpectAsync(HttpStatusCode.Forbidden, "other", null, lost), StringComparison.Ordinal);

        using var registrar = ClientOf(address, admin);
        await PutAsync(registrar, "v1/agent/service/register", """{"Name":"hidden"}""", patience.Token);
        await PutAsync(registrar, "v1/agent/service/register", """{"Name":"Shown"}""", patience.Token);
        await AccessAsync("grant", "finder", "read", "consul", "--prefix", "service/Shown/");
        await DnsQueries.UntilAsync(dns, "shown.service.consul", "NoError 127.0.0.1");
        Assert.Equal("NxDomain SOA", DnsQueries.Show(await DnsQueries.AskAsync(dns, DnsQueries.Of("hidden.service.consul"))));

        await AccessAsync("token", "revoke", (await AccessAsync("token", "list")).Split('\n')[1].Split(' ')[0]);
        while ((await PutAsAsync("shop/a", token, null)).Status == HttpStatusCode.OK)
        {
            // The API remembers a visitor for a moment.
            await Task.Delay(100, patience.Token);
        }

        Assert.Contains("was revoked", await ExpectAsync(HttpStatusCode.Forbidden, "shop/a", token, null), StringComparison.Ordinal);

        await AccessAsync("token", "create", "gone");
        var (_, findings, _) = await RealCommand.RunAsync(
            folder.Path, ["doctor", "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--ca", ca, "--identity", admin, "--timeout", "60"]);
        Assert.Contains("'gone'", findings, StringComparison.Ordinal);

        // This certificate expires during a blocking query. It replaces the file of the other one.
        using var waiter = ClientOf(address, certificates.IssueForClient("admin", TimeSpan.FromSeconds(10)).Path);
        using var read = await waiter.GetAsync(new Uri("v1/kv/other", UriKind.Relative), patience.Token);
        var query = new Uri($"v1/kv/other?index={read.Headers.GetValues("X-Consul-Index").Single()}", UriKind.Relative);
        var ending = await Record.ExceptionAsync(async () => (await waiter.GetAsync(query, patience.Token)).EnsureSuccessStatusCode());
        Assert.IsType<HttpRequestException>(ending);
        Assert.Equal(0, await silo.StopAsync());

        async Task<string> ExpectAsync(HttpStatusCode expected, string key, string? shown, string? identity)
        {
            var (status, text) = await PutAsAsync(key, shown, identity);
            Assert.True(status == expected, $"{key}: {status} {text}");
            return text;
        }

        async Task<(HttpStatusCode Status, string Text)> PutAsAsync(string key, string? shown, string? identity)
        {
            using var http = ClientOf(address, identity);
            http.DefaultRequestHeaders.Authorization = shown is null ? null : new("Bearer", shown);
            return await PutAsync(http, $"v1/kv/{key}", "value", patience.Token);
        }

        async Task<string> AccessAsync(params string[] words)
        {
            string[] line =
                ["access", .. words, "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--ca", ca, "--identity", admin, "--timeout", "60"];
            var (exitCode, output, error) = await RealCommand.RunAsync(folder.Path, line);
            Assert.True(exitCode == 0, $"{output}{error}");
            return output.Trim();
        }
    }

    [Theory]
    [InlineData("Address=here", "ConsulApi:Address 'here' is not an address with a port")]
    [InlineData("Keyspace=Consul", "ConsulApi:Keyspace 'Consul' cannot be")]
    [InlineData("Keyspace=default", "ConsulApi:Keyspace 'default' must have one shard")]
    [InlineData("CheckNetworks:0=10.0.0.1", "ConsulApi:CheckNetworks: '10.0.0.1' is not a network")]
    [InlineData("CheckNetworks=10.0.0.0/8", "ConsulApi:CheckNetworks must be a list")]
    [InlineData("CertificateFile=missing.pem", "multidc: ConsulApi:CertificateFile: ")]
    [InlineData("KeyFile=key.pem", "ConsulApi:KeyFile has no effect without ConsulApi:CertificateFile")]
    [InlineData("Adress=127.0.0.1:0", "ConsulApi:Adress is not a setting (did you mean Address?)")]
    public async Task A_wrong_setting_is_78_and_nothing_is_written(string setting, string message)
    {
        var (exitCode, _, error) = await RunningSilo.FailAsync(
            folder.Path, RunningSilo.Settings(FreePorts.Find(), Data, "ConsulApi:Address=127.0.0.1:0", $"ConsulApi:{setting}"));
        Assert.Equal(78, exitCode);
        Assert.Contains(message, error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Theory]
    [InlineData("Address=here", "Dns:Address 'here' is not an address")]
    [InlineData("Domain=a..b", "Dns:Domain 'a..b' is not a name")]
    [InlineData("MaxQueriesPerSecond=0", "Dns:MaxQueriesPerSecond must be")]
    public async Task A_wrong_setting_of_DNS_is_78(string setting, string message)
    {
        var (exitCode, _, error) = await RunningSilo.FailAsync(
            folder.Path, RunningSilo.Settings(FreePorts.Find(), Data, "Dns:Address=127.0.0.1:0", $"Dns:{setting}"));
        Assert.Equal((78, true), (exitCode, error.Contains(message, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_port_in_use_is_69()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var (exitCode, _, error) = await RunningSilo.FailAsync(
            folder.Path, [.. RunningSilo.Settings(FreePorts.Find(), Data), "--consul", $"{other.LocalEndpoint}"]);
        Assert.Equal(69, exitCode);
        Assert.Contains("is in use: stop the other program, or name another port with --consul", error, StringComparison.Ordinal);
    }

    /// <summary>Repeats a request while the answer is 500, as Consul's clients do.</summary>
    internal static async Task<(HttpStatusCode Status, string Text)> PutAsync(
        HttpClient http, string target, string body, CancellationToken cancellationToken)
    {
        while (true)
        {
            using var content = new StringContent(body);
            using var answer = await http.PutAsync(target, content, cancellationToken);
            if (answer.StatusCode != HttpStatusCode.InternalServerError)
            {
                return (answer.StatusCode, await answer.Content.ReadAsStringAsync(cancellationToken));
            }

            await Task.Delay(100, cancellationToken);
        }
    }

    private static HttpClient ClientOf(Uri address, string? identity)
    {
        var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback =
            static (_, shown, _, _) => ((X509Certificate2)shown!).MatchesHostname("dc1.dc.multidc");
        handler.SslOptions.ClientCertificateContext =
            identity is null ? null : SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(identity), null, offline: true);
        return new(handler) { BaseAddress = address };
    }
}
