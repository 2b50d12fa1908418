using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders;
using MultiDc.Server.Hosting;
using MultiDc.Testing;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>These tests change the environment of the process, so no other test may run beside them.</summary>
[CollectionDefinition(nameof(EnvironmentTests), DisableParallelization = true)]
[Collection(nameof(EnvironmentTests))]
[Trait("Tier", "quick")]
public sealed class EnvironmentTests : IDisposable
{
    private const string Variable = "MultiDc__Orleans__SettingsFile";

    private const string NamesSystem =
        """{ "MultiDc": { "Datacenter": "east", "Datacenters": [{ "Name": "east", "Gateways": ["127.0.0.1:1"] }] } }""";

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

    [Fact]
    public void The_client_of_a_host_without_configuration_uses_the_settings_file()
    {
        UseFile(NamesSystem);

        using var host = new HostBuilder().ConfigureServices(static (host, all) => all.AddMultiDcClient(host.Configuration)).Build();

        Assert.Equal("east", host.Services.GetRequiredService<ClientSettings>().Options.Datacenter);
    }

    [Theory, InlineData("shop"), InlineData("multidc")]
    public void A_named_connection_string_and_the_settings_file_cannot_both_name_a_system(string name)
    {
        UseFile(NamesSystem);
        var builder = Hosts.Begin(null, $"ConnectionStrings:{name}=127.0.0.1:2");

        var refusal = Assert.Throws<OptionsValidationException>(() => builder.AddMultiDcClient(name));

        Assert.Contains($"both ConnectionStrings:{name} and MultiDc:Orleans:SettingsFile", refusal.Message);
    }

    // AddOrleans shows the silo an empty configuration.
    [Theory, InlineData(false), InlineData(true)]
    public void A_silo_that_would_store_the_data_itself_refuses_the_settings_file(bool usesAddOrleans)
    {
        UseFile(NamesSystem);
        var builder = usesAddOrleans
            ? new HostBuilder().ConfigureServices(services => services.AddOrleans(Configure))
            : new HostBuilder().UseOrleans(Configure);

        var refusal = Assert.Throws<OptionsValidationException>(() =>
        {
            using var host = builder.Build();
            host.Services.GetServices<IConfigurationValidator>().ToList().ForEach(static one => one.ValidateConfiguration());
        });

        Assert.Contains("MultiDc:Orleans:SettingsFile names a system", refusal.Message);

        void Configure(ISiloBuilder silo) => silo.UseLocalhostClustering(TestPorts.Next(), TestPorts.Next())
            .UseMultiDc(options => options.DataFolder = Path.Combine(folder.Path, "data"));
    }

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task The_silos_of_a_test_cluster_ignore_the_settings_file()
    {
        UseFile(NamesSystem);

        await using var cluster = await MultiDcTestCluster.StartAsync();

        Assert.NotEmpty(cluster.Silos);
    }

    private void UseFile(string json) => Environment.SetEnvironmentVariable(Variable, folder.File("multidc.json", json));
}
