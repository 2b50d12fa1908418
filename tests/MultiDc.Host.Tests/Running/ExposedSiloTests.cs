using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using MultiDc.Host.Silo;
using Npgsql;

namespace MultiDc.Host.Tests.Running;

/// <summary>Silos that listen on all addresses. The tests connect to them through the loopback address.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class ExposedSiloTests : IDisposable
{
    private const string WaitsForMarker = "run 'multidc bootstrap'";

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("Silo:ListenAddress=0.0.0.0")]
    [InlineData("Web:Address=0.0.0.0:0", "Web:Open=true")]
    [InlineData("ConsulApi:Address=0.0.0.0:0")]
    [InlineData("Dns:Address=0.0.0.0:0")]
    public async Task No_port_is_opened_to_other_machines_without_security(params string[] settings)
    {
        var data = folder.File("data");

        var (exitCode, _, error) = await RunningSilo.FailAsync(folder.Path, RunningSilo.Settings(FreePorts.Find(), data, settings));

        Assert.Equal(78, exitCode);
        Assert.All([settings[0].Split('=')[0], "multidc init"], text => Assert.Contains(text, error, StringComparison.Ordinal));
        Assert.False(Directory.Exists(data));
    }

    [Theory]
    [InlineData("Host=db.example", true, SslMode.VerifyFull)]
    [InlineData("Host=localhost,10.1.0.4:5433", true, SslMode.VerifyFull)]
    [InlineData("Host=db.example;sslmode=prefer", true, SslMode.Prefer)]
    [InlineData("Host=localhost:5433,127.0.0.1,[::1]:5433,/run/postgresql", true, SslMode.Prefer)]
    [InlineData("Host=db.example", false, SslMode.Prefer)]
    public void A_silo_with_Tls_verifies_a_remote_database(string connectionString, bool hasTls, SslMode mode)
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["MultiDc:Tls:CaFile"] = hasTls ? "ca.pem" : "",
            ["Silo:Store"] = "Postgres",
            ["Silo:Postgres"] = connectionString,
        }).Build();

        var used = SiloConfiguration.Read(configuration).Silo.Postgres;

        Assert.Equal(mode, new NpgsqlConnectionStringBuilder(used).SslMode);
    }

    [Fact]
    public async Task The_marker_of_init_is_used_once_and_then_only_the_command_creates_a_system()
    {
        var gateway = Testing.TestPorts.Next();
        await SucceedAsync("init", "prod", $"east=127.0.0.1:{gateway}");
        string[] admin = ["--config", folder.File("prod/admin.json"), "--timeout", "60"];
        await using (var first = await StartAsync("east"))
        {
            await SucceedAsync(["put", "greeting", "hello", .. admin]);
            Assert.False(File.Exists(folder.File("prod/east/data/BOOTSTRAP")));
        }

        // The machine is lost, and the operator repeats the command to get its folder back.
        Directory.Delete(folder.File("prod/east"), recursive: true);
        await SucceedAsync("init", "prod", $"east=127.0.0.1:{gateway}");
        Issue("prod/east/silo.pem", "MultiDc East", "east.dc.multidc");
        Issue("prod/certs/stranger.pem", "east.dc.multidc", null);
        await using var wiped = await StartAsync("east");
        await UntilSaidAsync(WaitsForMarker, "status", "--config", folder.File("prod/admin.json"), "--timeout", "3");

        var refused = await RealCommand.RunAsync(
            folder.Path, ["bootstrap", "--config", folder.File("prod/admin.json"), "--identity", folder.File("prod/certs/stranger.pem")]);
        Assert.NotEqual(0, refused.ExitCode);
        await UntilSaidAsync(WaitsForMarker, "status", "--config", folder.File("prod/admin.json"), "--timeout", "3");

        // As the Helm chart does it, with the silo's certificate. Only its DNS name says that it is one.
        await SucceedAsync("bootstrap", "--config", folder.File("prod/east/appsettings.json"), "--timeout", "60");
        await SucceedAsync(["put", "greeting", "again", .. admin]);
    }

    [Fact]
    public async Task An_application_cannot_have_the_name_of_an_administrator()
    {
        await SucceedAsync("init", "prod", $"east=127.0.0.1:{Testing.TestPorts.Next()}");
        await using var silo = await RunningSilo.StartAsync(
            folder.Path, "--config", folder.File("prod/east/appsettings.json"), "--set", "MultiDc:Access:Administrators:1=ops",
            "--set", $"Silo:SiloPort={Testing.TestPorts.Next()}", "--set", "Web:Address=", "--set", "MultiDc:FoundingDelay=00:00:00");

        var refused = await RealCommand.RunAsync(
            folder.Path, ["app", "create", "ops", "--config", folder.File("prod/admin.json"), "--timeout", "60"]);

        Assert.Contains("user 'ops' is an administrator", $"{refused}");
        Assert.False(Directory.Exists(folder.File("prod/apps")));
    }

    [Fact]
    [Trait("Group", "operations")]
    public async Task Empty_datacenters_do_not_confirm_each_other_into_a_system_and_a_wiped_one_needs_no_marker()
    {
        string[] names = ["east", "west", "north"];
        await SucceedAsync(["init", "prod", .. names.Select(static name => $"{name}=127.0.0.1:{Testing.TestPorts.Next()}")]);
        Array.ForEach(names, name => Directory.Delete(folder.File($"prod/{name}/data"), recursive: true));
        string[] admin = ["--config", folder.File("prod/admin.json"), "--timeout", "120"];
        await using var east = await StartAsync("east");
        await using var west = await StartAsync("west");
        await using (var north = await StartAsync("north"))
        {
            await UntilSaidAsync(WaitsForMarker, "status", "--config", folder.File("prod/admin.json"), "--timeout", "3");
            await SucceedAsync(["bootstrap", .. admin]);
            await SucceedAsync(["status", "--wait", "safe", .. admin]);
        }

        Directory.Delete(folder.File("prod/north/data"), recursive: true);
        await using var wiped = await StartAsync("north");
        await SucceedAsync(["status", "--wait", "safe", .. admin]);
    }

    [Fact]
    [Trait("Group", "operations")]
    public async Task Status_and_doctor_show_an_insecure_silo()
    {
        var ports = FreePorts.Find();
        await using var silo = await RunningSilo.StartAsync(folder.Path, [.. RunningSilo.Settings(ports, folder.New()), "--insecure"]);

        await UntilSaidAsync("MultiDc:Insecure is true", "status", "--gateway", $"dc1=127.0.0.1:{ports.Gateway}");
        await UntilSaidAsync("MultiDc:Insecure is true", "doctor", "--gateway", $"dc1=127.0.0.1:{ports.Gateway}");
    }

    // Without the section Access, because TLS is enough to enforce permissions.
    private Task<RunningSilo> StartAsync(string datacenter)
    {
        var file = folder.File($"prod/{datacenter}/appsettings.json");
        var settings = JsonNode.Parse(File.ReadAllText(file))!;
        settings["MultiDc"]!.AsObject().Remove("Access");
        File.WriteAllText(file, settings.ToString());
        return RunningSilo.StartAsync(
            folder.Path, "--config", file, "--set", "Silo:ListenAddress=0.0.0.0", "--set", $"Silo:SiloPort={Testing.TestPorts.Next()}",
            "--set", "Web:Address=", "--set", "MultiDc:FoundingDelay=00:00:00", "--set", "MultiDc:Keyspaces:0:ShardCount=1");
    }

    private void Issue(string file, string commonName, string? dnsName)
    {
        using var authority = X509Certificate2.CreateFromPemFile(folder.File("prod/certs/ca.pem"), folder.File("prod/certs/ca-key.pem"));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={commonName}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], false));
        if (dnsName is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(dnsName);
            request.CertificateExtensions.Add(names.Build());
        }

        using var issued = request.Create(authority, authority.NotBefore, DateTimeOffset.UtcNow.AddDays(90), Guid.NewGuid().ToByteArray());
        File.WriteAllText(folder.File(file), $"{issued.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }

    private async Task SucceedAsync(params string[] arguments)
    {
        var (exitCode, output, error) = await RealCommand.RunAsync(folder.Path, arguments);
        Assert.True(exitCode == 0, $"{arguments[0]}: {output}{error}");
    }

    private async Task UntilSaidAsync(string text, params string[] arguments) => await Testing.Cluster.Poll.UntilAsync(
        text, async () => $"{await RealCommand.RunAsync(folder.Path, arguments)}", said => said.Contains(text, StringComparison.Ordinal),
        static said => said, TimeSpan.FromMinutes(1));
}
