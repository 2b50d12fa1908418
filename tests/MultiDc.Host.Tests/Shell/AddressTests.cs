using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Shell;

/// <summary>Which system a command talks to. Nothing here connects: the client is a fake.</summary>
[Trait("Tier", "quick")]
public sealed class AddressTests : IDisposable
{
    private readonly CommandRun command = new(new());
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task An_address_without_a_name_belongs_to_the_datacenter_that_is_asked_first()
    {
        Assert.Equal("multidc dc1=a:1", await FindAsync("--gateway", "a:1"));
        Assert.Equal("multidc east=a:1,b:1", await FindAsync("-g", "a:1", "-g", "b:1", "-d", "east"));
    }

    [Fact]
    public async Task A_file_that_all_datacenters_share_leads_to_the_first_one_with_a_gateway()
    {
        var file = folder.File("shared.json", """
            { "MultiDc": { "Datacenters": [{ "Name": "east", "Gateways": ["e:1"] }, { "Name": "west", "Gateways": ["w:1"] }] } }
            """);

        Assert.Equal("multidc east=e:1 west=w:1", await FindAsync("--config", file));
        Assert.Equal("east", command.Topology!.Datacenter);

        await FindAsync("--config", file, "--datacenter", "west");
        Assert.Equal("west", command.Topology.Datacenter);
    }

    [Fact]
    public async Task Options_come_before_variables()
    {
        command.Variables["MULTIDC_CONFIG"] = Config("named");
        command.Variables["MULTIDC_CONNECTION"] = "";
        Assert.Equal("named east=named:1", await FindAsync());
        Assert.Equal("given east=given:1", await FindAsync("--config", Config("given")));

        command.Variables["MULTIDC_CONNECTION"] = "Gateways=west=w:1;ClusterId=shop;Timeout=600";
        Assert.Equal("78 multidc: set either MULTIDC_CONFIG or MULTIDC_CONNECTION, not both", await FindAsync());
        Assert.Equal("multidc dc1=a:1", await FindAsync("--gateway", "a:1"));

        command.Variables.Remove("MULTIDC_CONFIG");
        Assert.Equal("shop west=w:1", await FindAsync());
        Assert.InRange(command.Client.Timeouts.Last()!.Value.TotalSeconds, 300, 600);
        Assert.Equal("other west=w:1", await FindAsync("--cluster-id", "other", "--timeout", "5s"));
        Assert.InRange(command.Client.Timeouts.Last()!.Value.TotalSeconds, 0, 5);
    }

    [Theory]
    [InlineData("MULTIDC_CONFIG", "none.json", "78 multidc: MULTIDC_CONFIG names a file that does not exist: none.json")]
    [InlineData("MULTIDC_CONNECTION", "Gateway=a:1", "78 multidc: MultiDc options: MULTIDC_CONNECTION has the unknown keyword 'gateway'")]
    public async Task A_wrong_variable_is_named(string name, string value, string problem)
    {
        command.Variables[name] = value;
        Assert.StartsWith(problem, await FindAsync());
        Assert.Null(command.Topology);
    }

    [Fact]
    public async Task The_key_may_stand_apart_and_silos_may_have_other_names()
    {
        await command.RunAsync("certs", "init", "dc1", "--folder", folder.Path);
        var both = await File.ReadAllTextAsync(Path.Combine(folder.Path, "admin.pem"));
        var certificate = System.Security.Cryptography.X509Certificates.X509Certificate2.CreateFromPem(both).ExportCertificatePem();
        command.Variables["MULTIDC_CA"] = Path.Combine(folder.Path, "ca.pem");
        command.Variables["MULTIDC_IDENTITY"] = folder.File("admin.crt", certificate);
        var key = folder.File("admin.key", both.Replace(certificate, "", StringComparison.Ordinal));

        Assert.Contains("has no private key", await FindAsync("-g", "a:1"));
        Assert.Equal("multidc dc1=a:1", await FindAsync("-g", "a:1", "--identity-key", key, "--server-name", "{datacenter}.example.com"));
        Assert.Equal((key, "{datacenter}.example.com"), (command.Topology!.Tls.KeyFile, command.Topology.Tls.ServerName));
    }

    private string Config(string name) => folder.File($"{name}.json", $$"""
        { "MultiDc": { "ClusterId": "{{name}}", "Datacenter": "east", "Datacenters": [{ "Name": "east", "Gateways": ["{{name}}:1"] }] } }
        """);

    private async Task<string> FindAsync(params string[] options) => await command.RunAsync(["put", "k", "v", .. options]) switch
    {
        (0, _, _) => $"{command.Topology!.ClusterId} "
            + string.Join(' ', command.Topology.Datacenters.Select(static one => $"{one.Name}={string.Join(',', one.Gateways)}")),
        var (exitCode, _, error) => $"{exitCode} {error.TrimEnd()}",
    };
}
