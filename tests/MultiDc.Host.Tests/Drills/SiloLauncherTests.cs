using Microsoft.Extensions.Configuration;
using MultiDc.Trials.Launching;

namespace MultiDc.Host.Tests.Drills;

[Trait("Tier", "quick")]
public sealed class SiloLauncherTests
{
    [Fact]
    public void A_datacenter_finds_only_those_that_it_shall_know_and_clients_get_no_key()
    {
        using var folder = new TemporaryFolder();
        using var launcher = new SiloLauncher(folder.Path, "test", ["east", "east", "west"], firstPort: 100);

        launcher.Configure(["default"], 4, knownTo: static datacenter => [datacenter]);

        var silo = new ConfigurationBuilder().AddJsonFile(launcher["east", 2].ConfigurationFile).Build();
        Assert.Equal("east/silo-2 104 103", $"{silo["Silo:Name"]} {silo["Silo:SiloPort"]} {silo["Silo:PrimarySiloPort"]}");
        Assert.Null(silo["MultiDc:Datacenters:1:Name"]);
        var client = new ConfigurationBuilder().AddJsonFile(launcher.ClientConfigurationOf("east")).Build();
        Assert.Equal("127.0.0.1:101", client["MultiDc:Datacenters:0:Gateways:1"]);
        Assert.Null(client["MultiDc:Datacenters:1:Name"]);
        Assert.Null(client["MultiDc:SiloKey"]);
    }

    [Fact]
    public async Task After_a_restart_only_the_new_process_is_heard()
    {
        using var folder = new TemporaryFolder();
        using var launcher = new SiloLauncher(folder.Path, "test", ["east"]);
        launcher.Configure(["default"], 1);
        var silo = launcher["east"];

        // dotnet names the file that it misses, and ends.
        silo.Start(["dotnet", "exec", "first.dll"]);
        await silo.HearAsync("first.dll");
        silo.Start(["dotnet", "exec", "second.dll"]);

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => silo.HearAsync("first.dll"));
        Assert.Contains("second.dll", failure.Message, StringComparison.Ordinal);
    }
}
