using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.Testing;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>These tests change the environment of the process, so no other test may run beside them.</summary>
[CollectionDefinition(nameof(EnvironmentTests), DisableParallelization = true)]
[Collection(nameof(EnvironmentTests))]
public sealed class EnvironmentTests : IDisposable
{
    private const string Variable = "MultiDc__Orleans__SettingsFile";

    private readonly TemporaryFolder folder = new();

    public void Dispose()
    {
        Environment.SetEnvironmentVariable(Variable, null);
        folder.Dispose();
    }

    [Fact]
    public void A_host_without_configuration_finds_its_settings_file()
    {
        UseFile("""{ "MultiDc": { "Orleans": { "MembershipKeyspace": "kept" } } }""");

        using var host = new HostBuilder().UseOrleansClient(static client => client.UseMultiDcApplication("shop")).Build();

        Assert.Equal("kept", host.Services.GetRequiredService<IOptions<MultiDcClusteringOptions>>().Value.Keyspace);
    }

    [Fact]
    public void The_settings_file_of_another_application_is_named_as_the_mistake()
    {
        UseFile("""{ "MultiDc": { "Application": "bank" } }""");

        var refusal = Assert.Throws<OrleansConfigurationException>(static () => Hosts.Silo("shop", null));

        Assert.Contains("Check that MultiDc:Orleans:SettingsFile is the file that 'multidc app create shop' has written", refusal.Message);
    }

    private void UseFile(string json) => Environment.SetEnvironmentVariable(Variable, folder.File("multidc.json", json));
}
