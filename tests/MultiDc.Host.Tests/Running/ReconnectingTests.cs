using System.Text.Json;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Host.Tests.Running;

/// <summary>Changes that affect only new connections, while the open ones keep working.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "outages")]
public sealed class ReconnectingTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private const string AtRisk = "This silo could not reconnect to gateway";

    private readonly TestCertificates certificates = new("shop-ca");
    private readonly BalancedSilos silos = new();

    public Task InitializeAsync()
    {
        foreach (var datacenter in BalancedSilos.Datacenters)
        {
            BalancedSilos.Install(certificates.OfSilos(datacenter), silos.CertificateOf(datacenter));
        }

        BalancedSilos.Install(certificates.OfClient("admin"), silos.CertificateOf("admin"));
        InstallCaFile([.. BalancedSilos.Datacenters, "admin"]);

        // Each test starts the silos itself, because xunit does not call DisposeAsync after a failure here.
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        output.WriteLine(silos.Logs);
        await silos.DisposeAsync();
    }

    public void Dispose() => certificates.Dispose();

    [Fact]
    public async Task A_CA_that_is_renewed_in_one_datacenter_is_reported_everywhere_until_all_have_the_bundle()
    {
        await silos.StartAllAsync();
        using var renewed = new TestCertificates("shop-ca");

        // Only east gets the bundle. Without the former CA, it would close its open connections.
        certificates.Trust(certificates, renewed);
        InstallCaFile(["east"]);
        BalancedSilos.Install(renewed.OfSilos("east"), silos.CertificateOf("east"));

        var cause = $"gateway {silos.GatewayOf("east")} of east: its certificate was issued by 'CN=shop-ca' (key ID ";
        await silos["west"].WaitForLineAsync(cause);
        await silos.UntilAsync(5, "not safe: silo east/silo-1 could not reconnect", "status", "--wait", "safe", "--timeout", "5");
        await silos.UntilWebAsync("west", "health/safe?links", "not safe: silo east/silo-1 could not reconnect");
        await silos.UntilWebAsync("west", "health/safe", "safe\n200");
        await silos.UntilWebAsync("west", "health/ready", "ready\n200");
        await silos.UntilWebAsync("west", "metrics", "multidc_link_at_risk{cause=\"certificate\"} 1");
        var findings = await silos.UntilAsync(8, "this command cannot use it: its certificate was issued by", "doctor", "--json");
        Assert.Contains("\"check\":\"links\"", findings);
        Assert.Contains("SHA-256 fingerprint", findings);
        Assert.DoesNotContain("open the firewall", findings);

        InstallCaFile([.. BalancedSilos.Datacenters, "admin"]);
        await silos["west"].WaitForLineAsync("of east work again");
        await silos.UntilSafeAsync();
        await silos.UntilWebAsync("west", "health/safe?links", "safe\n200");
        await silos.RunAsync("put", "a", "1");
    }

    [Fact]
    public async Task A_changed_key_and_a_gateway_that_is_closed_or_leads_to_a_second_silo_are_reported()
    {
        await silos.StartAllAsync();
        await UntilDoctorAsync(SiloProcesses.Key, static said => said.Contains("one machine") && !said.Contains("SiloKey"));
        await UntilDoctorAsync(new('x', 32), static said => said.Contains("This configuration has a different MultiDc:SiloKey"));

        silos.Admit("east", isOpen: false);
        Assert.Contains("closed the connection", await silos["west"].WaitForLineAsync(AtRisk));

        var twin = silos.StartTwin("east");
        await silos["west"].WaitForLineAsync("of east: it now leads to a second silo at ");
        await silos.UntilWebAsync("west", "health/safe?links", "it now leads to a second silo at ");
        await silos.UntilAsync(8, "Two silos act as the same datacenter", "doctor", "--json");
        await silos.UntilAsync(5, "it now leads to a second silo at ", "status", "--wait", "safe", "--timeout", "5");

        twin.Kill();
        silos.Admit("east", isOpen: true);
        await silos.UntilSafeAsync();
    }

    private async Task UntilDoctorAsync(string siloKey, Func<string, bool> isGood)
    {
        var config = Path.Combine(silos.Folder, "west.json");
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new
        {
            Silo = new { Clustering = "Single" },
            MultiDc = new
            {
                Datacenter = "west",
                DataFolder = silos.Folder,
                SiloKey = siloKey,
                Datacenters = BalancedSilos.Datacenters.Select(name => new { Name = name, Gateways = new[] { silos.GatewayOf(name) } }),
                Tls = new { CaFile = silos.CaFileOf("west"), CertificateFile = silos.CertificateOf("west") },
            },
        }));
        await Poll.UntilAsync(
            "doctor's findings", () => RealCommand.RunAsync(silos.Folder, "doctor", "--json", "--config", config),
            result => isGood(result.Out), static result => $"{result}", BalancedSilos.Patience);
    }

    private void InstallCaFile(string[] owners) =>
        Array.ForEach(owners, owner => BalancedSilos.Install(certificates.CaFile, silos.CaFileOf(owner)));
}
