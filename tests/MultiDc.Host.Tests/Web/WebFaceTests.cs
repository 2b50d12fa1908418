using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Certificates;
using MultiDc.Host.Tests.Running;
using MultiDc.Host.Web;
using MultiDc.Routing.Certificates;

namespace MultiDc.Host.Tests.Web;

/// <summary><c>multidc run --web</c> with a real silo.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class WebFaceTests : IDisposable
{
    private const string Said = "the console is at ";

    private readonly TemporaryFolder folder = new();

    private string Data => Path.Combine(folder.Path, "data");

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task It_serves_health_metrics_and_the_console()
    {
        await using var silo =
            await RunningSilo.StartAsync(folder.Path, [.. RunningSilo.Settings(FreePorts.Find(), Data), "--web", "127.0.0.1:0"]);
        using var http = new HttpClient { BaseAddress = await AddressOfAsync(silo) };
        Assert.Equal("live\n", await http.GetStringAsync("health/live"));
        await WaitUntilReadyAsync(http);

        var page = await http.GetAsync("");
        Assert.StartsWith("default-src 'self'; ", page.Headers.GetValues("Content-Security-Policy").Single(), StringComparison.Ordinal);
        Assert.Contains("<script type=\"module\" src=\"console.js\">", await page.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal("text/javascript", (await http.GetAsync("console.js")).Content.Headers.ContentType?.MediaType);
        using var foreign = new HttpRequestMessage(HttpMethod.Get, "") { Headers = { Host = "shop.example" } };
        Assert.Equal(HttpStatusCode.Forbidden, (await http.SendAsync(foreign)).StatusCode);

        using var events = new StreamReader(await http.GetStreamAsync("events"));
        JsonElement overview;
        do
        {
            var line = await events.ReadLineAsync();
            overview = line?.StartsWith("data: ", StringComparison.Ordinal) == true
                ? JsonSerializer.Deserialize<JsonElement>(line[6..]) : default;
        }
        while (overview.ValueKind == JsonValueKind.Undefined || overview.GetProperty("keyspaces").GetArrayLength() == 0);

        Assert.Equal(
            ["dc1 is the only datacenter"], overview.GetProperty("reasons").EnumerateArray().Select(static one => one.GetString()));
        var found = await (await http.PostAsJsonAsync("place", new { keyspace = "default", key = "order/42" }))
            .Content.ReadFromJsonAsync<JsonElement>();
        Assert.Matches("^default/[01]$", found.GetProperty("shard").GetProperty("name").GetString());
        found = await (await http.PostAsJsonAsync("place", new { keyspace = "<b>", key = "order/42" }))
            .Content.ReadFromJsonAsync<JsonElement>();
        Assert.Equal("there is no keyspace '<b>'", found.GetProperty("problem").GetString());

        var metrics = await http.GetStringAsync("metrics");
        Assert.Contains("\nmultidc_replica_running{role=\"leader\"} ", metrics, StringComparison.Ordinal);
        Assert.Contains("\nmultidc_store_flush_duration_seconds_bucket{le=", metrics, StringComparison.Ordinal);
        Assert.Contains("\nmultidc_build_info{version=\"0.", metrics, StringComparison.Ordinal);
        Assert.All(
            ["memory_resident_bytes", "heap_limit_bytes", "cpu_time_seconds_total", "files_open", "files_limit", "start_time_seconds"],
            name => Assert.Matches($@"\nmultidc_process_{name} [0-9.]*[1-9]", metrics));
        Assert.Contains("\nmultidc_replica_rollbacks_total 0\n", metrics, StringComparison.Ordinal);
        Assert.Matches("\nmultidc_store_disk_free_bytes [1-9]", metrics);
        Assert.Matches("\nmultidc_store_disk_size_bytes [1-9]", metrics);
        Assert.Matches("\nmultidc_shard_unavailable [0-9]", metrics);
        Assert.Matches("\nmultidc_datacenter_behind{datacenter=\"dc1\"} [0-9]", metrics);
        Assert.DoesNotContain("order/42", metrics, StringComparison.Ordinal);
        await FloodAsync(http.BaseAddress);
    }

    [Fact]
    public async Task Where_rights_are_enforced_administrators_see_the_console_and_users_the_metrics()
    {
        var certificates = new CertificateFolder(Path.Combine(folder.Path, "certs"), TimeProvider.System);
        certificates.CreateAuthority();
        var own = certificates.IssueForSilos("dc1", TimeSpan.FromDays(1)).Path;
        var admin = certificates.IssueForClient("admin", TimeSpan.FromDays(1)).Path;

        // Browsers get a certificate of somebody else for the name that they ask for. The silo knows only the root of the user's.
        var now = DateTimeOffset.UtcNow;
        var company = CertificateIssuer.Create("Company CA", now, TimeSpan.FromDays(2));
        var department = company.CreateIntermediate("Department CA", now, TimeSpan.FromDays(2));
        var (user, ca) = (Path.Combine(folder.Path, "shop.pem"), Path.Combine(folder.Path, "certs", "ca.pem"));
        File.WriteAllText(
            user, CertificateIssuer.PemOf(department.IssueForClient("shop", now, TimeSpan.FromDays(1)))
                + department.Authority.ExportCertificatePem());
        File.AppendAllText(ca, $"\n{company.Authority.ExportCertificatePem()}");
        var ports = FreePorts.Find();
        var forBrowsers = Path.Combine(folder.Path, "browsers.pem");
        File.WriteAllText(forBrowsers, CertificateIssuer.PemOf(company.IssueForSilos("console.example", now, TimeSpan.FromDays(1))));
        await using var silo = await RunningSilo.StartAsync(folder.Path, [
            .. RunningSilo.Settings(
                ports, Data,
                $"MultiDc:Tls:CaFile={Path.Combine(folder.Path, "certs", "ca.pem")}", $"MultiDc:Tls:CertificateFile={own}",
                "MultiDc:Access:Mode=Enforce", "MultiDc:Access:Administrators:0=admin", $"MultiDc:SiloKey={new string('k', 32)}",
                $"Web:CertificateFile={forBrowsers}"),
            "--web", "127.0.0.1:0"]);
        var address = await AddressOfAsync(silo);
        Assert.Equal("https", address.Scheme);

        // What a stranger's certificate names is never fetched.
        var set = CertificateSet.Read(
            new(own, own, Path.Combine(folder.Path, "certs", "ca.pem")), CertificateDemand.OfSilo("dc1.dc.multidc"), DateTimeOffset.UtcNow);
        Assert.True(WebTls.AnswerHandshake(set, null).CertificateChainPolicy?.DisableCertificateDownloads);
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.Forbidden, HttpStatusCode.Forbidden], await AskAsync(address, null));
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.OK, HttpStatusCode.Forbidden], await AskAsync(address, user));
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.OK, HttpStatusCode.OK], await AskAsync(address, admin));

        // An administrator who loses his right sees no more.
        await ChangeAsync("grant", "shop", "admin", "*");
        using var http = ClientOf(address, user);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var events = new StreamReader(await http.GetStreamAsync("events", patience.Token));
        Assert.StartsWith("data: ", await events.ReadLineAsync(patience.Token), StringComparison.Ordinal);
        await ChangeAsync("revoke", "shop");
        await events.ReadToEndAsync(patience.Token);
        Assert.Equal(HttpStatusCode.Forbidden, (await http.GetAsync("events")).StatusCode);

        async Task ChangeAsync(params string[] words)
        {
            using var said = new StringWriter();
            var around = new Surroundings
            {
                In = Stream.Null,
                Out = said,
                Error = said,
                ErrorIsTerminal = false,
                WorkingFolder = folder.Path,
            };
            string[] line =
                ["access", .. words, "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--ca", ca, "--identity", admin, "--timeout", "60"];
            await WaitUntilReadyAsync(address);
            Assert.True(await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(around), line, around, default) == 0, said.ToString());
        }
    }

    [Fact]
    public async Task A_port_in_use_is_69()
    {
        using var other = new System.Net.Sockets.TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var (exitCode, _, error) = await RunningSilo.FailAsync(
            folder.Path, [.. RunningSilo.Settings(FreePorts.Find(), Data), "--web", $"{other.LocalEndpoint}"]);
        Assert.Equal(69, exitCode);
        Assert.Contains($"the web server cannot listen on {other.LocalEndpoint} (Web:Address, --web)", error, StringComparison.Ordinal);
    }

    private static async Task<Uri> AddressOfAsync(RunningSilo silo)
    {
        await silo.SaysAsync(Said);
        return new(silo.Out.Split('\n').Single(static line => line.StartsWith(Said, StringComparison.Ordinal))[Said.Length..].Trim());
    }

    private static async Task WaitUntilReadyAsync(HttpClient http)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!(await http.GetAsync("health/ready", patience.Token)).IsSuccessStatusCode)
        {
            await Task.Delay(50, patience.Token);
        }
    }

    private static async Task WaitUntilReadyAsync(Uri address)
    {
        using var http = ClientOf(address, null);
        await WaitUntilReadyAsync(http);
    }

    /// <summary>Idle connections from the address of the probe give way to it, and only a bounded number stays open.</summary>
    private static async Task FloodAsync(Uri address)
    {
        var idle = new List<TcpClient>();
        try
        {
            for (var i = 0; i < 1000; i++)
            {
                idle.Add(new());
                await idle[^1].ConnectAsync(address.Host, address.Port);
            }

            using var probe = new HttpClient { BaseAddress = address };
            Assert.Equal("live\n", await probe.GetStringAsync("health/live"));
            Assert.InRange(idle.Count(static one => !one.Client.Poll(0, SelectMode.SelectRead)), 1, WebPort.MaxConnections);
        }
        finally
        {
            idle.ForEach(static one => one.Dispose());
        }
    }

    /// <summary>Asks for the health, the metrics and the console.</summary>
    private static async Task<HttpStatusCode[]> AskAsync(Uri address, string? identity)
    {
        using var http = ClientOf(address, identity);
        return [.. await Task.WhenAll(new[] { "health/live", "metrics", "shards" }.Select(StatusOfAsync))];

        async Task<HttpStatusCode> StatusOfAsync(string path) => (await http.GetAsync(path)).StatusCode;
    }

    private static HttpClient ClientOf(Uri address, string? identity)
    {
        // The name is not the address here, so the certificate alone is looked at.
        var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback =
            static (_, shown, _, _) => ((X509Certificate2)shown!).MatchesHostname("console.example");
        if (identity is not null)
        {
            handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(
                X509Certificate2.CreateFromPemFile(identity), PemFile.CertificatesOf(identity, File.ReadAllText(identity)), offline: true);
        }

        return new(handler) { BaseAddress = address };
    }
}
