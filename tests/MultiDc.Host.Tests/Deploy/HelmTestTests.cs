using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Running;
using MultiDc.Testing;

namespace MultiDc.Host.Tests.Deploy;

/// <summary>The command with which "helm test" checks optional features, against a real silo with TLS and permissions.</summary>
[Trait("Tier", "cluster")]
[Trait("Group", "operations")]
public sealed class HelmTestTests : IDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly FreePorts ports = FreePorts.Find();
    private readonly int web = TestPorts.Next();
    private readonly int consul = TestPorts.Next();
    private readonly int dns = TestPorts.Next();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Every_feature_works_without_the_keyspace_default_and_with_two_CAs_in_one_file()
    {
        await using var silo = await StartAsync(
            $"MultiDc:Backup:To={folder.File("backups")}", $"ConsulApi:Address=127.0.0.1:{consul}",
            $"ConsulApi:CertificateFile={folder.File("certs/dc1.pem")}", $"Dns:Address=127.0.0.1:{dns}", "Dns:User=dns");
        var (exitCode, lines) = await TestAsync("renewed", seconds: 180);
        Assert.All(lines, static line => Assert.StartsWith("ok", line));
        Assert.Equal((0, 4), (exitCode, lines.Length));
        Assert.NotEmpty(Directory.EnumerateDirectories(folder.File("backups"), "orders", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Every_feature_that_does_not_work_is_named()
    {
        await using var silo = await StartAsync($"MultiDc:Backup:To={folder.File("backups")}", "MultiDc:Backup:LockKeyspace=missing");
        await RealCommand.RunAsync(folder.Path, "certs", "init", "dc1", "--folder", folder.File("foreign"));
        var (exitCode, lines) = await TestAsync("foreign", seconds: 1);
        Assert.Equal(8, exitCode);
        Assert.Collection(
            lines,
            static line => Assert.StartsWith("FAILED  backups: no silo writes them", line),
            static line => Assert.StartsWith("FAILED  Consul API", line),
            static line => Assert.StartsWith("FAILED  DNS", line),
            static line => Assert.StartsWith("FAILED  metrics", line));
    }

    private async Task<RunningSilo> StartAsync(params string[] settings)
    {
        await RealCommand.RunAsync(folder.Path, "certs", "init", "dc1", "--folder", folder.File("certs"));
        await RealCommand.RunAsync(folder.Path, "certs", "init", "dc1", "--folder", folder.File("renewed"));
        await File.WriteAllLinesAsync(
            folder.File("ca.crt"), File.ReadLines(folder.File("renewed/ca.pem")).Concat(File.ReadLines(folder.File("certs/ca.pem"))));
        string[] all =
        [
            "MultiDc:Keyspaces:0:Name=orders", "MultiDc:Backup:Encryption=none", "MultiDc:Backup:PointEvery=1s",
            $"MultiDc:Tls:CaFile={folder.File("ca.crt")}", $"MultiDc:Tls:CertificateFile={folder.File("certs/dc1.pem")}",
            $"MultiDc:SiloKey={Guid.NewGuid()}", "MultiDc:FoundingDelay=00:00:00", "MultiDc:Access:Mode=Enforce",
            "MultiDc:Access:Administrators:0=admin", $"Web:Address=127.0.0.1:{web}", .. settings,
        ];
        return await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, folder.File("data"), all));
    }

    private async Task<(int ExitCode, string[] Lines)> TestAsync(string certificatesOfPrometheus, int seconds)
    {
        File.Copy(folder.File($"{certificatesOfPrometheus}/admin.pem"), folder.File("tls.crt"));
        File.Copy(folder.File($"{certificatesOfPrometheus}/admin.pem"), folder.File("tls.key"));
        var features = JsonSerializer.Serialize(new
        {
            Backups = true,
            Consul = new[] { new { Host = "127.0.0.1", Port = consul } },
            Dns = new[] { new { Host = "127.0.0.1", Port = dns } },
            Metrics = new[] { new { Host = "127.0.0.1", Port = web, ServerName = "dc1.dc.multidc" } },
            MetricsFolder = folder.Path,
        });
        using var output = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = output, Error = output, ErrorIsTerminal = false, WorkingFolder = folder.Path,
            Variable = name => name == "MULTIDC_HELM_TEST" ? features : null,
        };
        string[] arguments =
        [
            "status", "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--ca", folder.File("certs/ca.pem"),
            "--identity", folder.File("certs/dc1.pem"), "--timeout", $"{seconds}",
        ];
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }
}
