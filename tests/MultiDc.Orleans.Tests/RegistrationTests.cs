using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders;
using MultiDc.Server.Hosting;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.Streams;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>What the one line registers. No host starts.</summary>
public sealed class RegistrationTests
{
    // Nothing listens on port 1.
    private const string Gateways = "ConnectionStrings:multidc=Gateways=east=127.0.0.1:1,west=127.0.0.2:1";
    private const string InWest = $"{Gateways};Datacenter=west";

    [Theory]
    [InlineData("shop-west", InWest)]
    [InlineData("shop-west", Gateways, "MultiDc:Datacenter=west")]
    [InlineData("shop-east", "ConnectionStrings:multidc=Gateways=east=127.0.0.1:1")]
    [InlineData("own", InWest, "Orleans:ClusterId=own")]
    [InlineData("default", InWest, "Orleans:ClusterId=default")]
    public void The_cluster_is_named_after_the_datacenter_unless_it_has_a_name(string expected, params string[] settings)
    {
        using var host = Hosts.Silo("shop", null, settings);

        Assert.Equal(expected, OptionsOf<ClusterOptions>(host).ClusterId);
    }

    [Theory]
    [InlineData("does not say in which one this process runs", Gateways)]
    [InlineData("MultiDc:Orleans:Keyspac is not a setting", InWest, "MultiDc:Orleans:Keyspac=default")]
    [InlineData("'Big' cannot be a keyspace", InWest, "MultiDc:Orleans:Keyspace=Big")]
    [InlineData("but 'store' in the setting MultiDc:Application", InWest, "MultiDc:Application=store")]
    [InlineData("RelayPort is 70000", InWest, "MultiDc:Orleans:RelayPort=70000")]
    [InlineData("Use an IP address and a port", InWest, "MultiDc:Orleans:AdvertisedRelayEndpoint=10.0.0.1")]
    [InlineData("SettingsFile cannot be read", "MultiDc:Orleans:SettingsFile=missing.json")]
    public void A_wrong_setting_is_named(string message, params string[] settings) =>
        Assert.Contains(message, Assert.Throws<OrleansConfigurationException>(() => Hosts.Silo("shop", null, settings)).Message);

    [Fact]
    public void A_silo_that_hosts_MultiDc_is_told_to_remove_that_call()
    {
        var refusal = Assert.Throws<OrleansConfigurationException>(
            static () => Hosts.Begin(null).UseOrleans(static silo => silo.UseMultiDc().UseMultiDcApplication("shop")));

        Assert.Contains("remove the call to UseMultiDc()", refusal.Message);
    }

    [Theory]
    [InlineData("192.0.2.5", 11111, "192.0.2.5:12111")]
    [InlineData("192.0.2.5", 11112, "192.0.2.5:12112")]
    [InlineData("192.0.2.5", 65000, "192.0.2.5:64000")]
    [InlineData("127.0.0.1", 11111, null)]
    [InlineData("127.0.0.1", 11111, "127.0.0.1:4000", "MultiDc:Orleans:RelayPort=4000")]
    public void The_relay_port_follows_the_silo_port(string address, int siloPort, string? expected, params string[] settings)
    {
        var builder = Hosts.Begin(null, [InWest, .. settings]);
        builder.UseOrleans(silo => silo.UseMultiDcApplication("shop").ConfigureEndpoints(IPAddress.Parse(address), siloPort, 0));
        using var host = builder.Build();

        Assert.Equal(expected, OptionsOf<MultiDcGlobalGrainOptions>(host).RelayEndpoint?.ToString());
    }

    [Theory]
    [InlineData(true, "Production")]
    [InlineData(true, "Development", InWest)]
    [InlineData(false, "Production", InWest)]
    [InlineData(false, "Development", "ConnectionStrings:multidc=Gateways=east=192.0.2.1:1")]
    [InlineData(false, "Development", InWest, "Orleans:Endpoints:AdvertisedIPAddress=192.0.2.5")]
    public void A_silo_that_uses_a_development_system_listens_only_on_loopback(bool expected, string environment, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Configuration.AddCommandLine(settings);
        builder.UseOrleans(static silo => silo.UseMultiDcApplication("shop"));

        // In place of Orleans' own choice, which depends on the machine.
        var ofOrleans = builder.Services.Single(static one => one.ServiceType == typeof(IPostConfigureOptions<EndpointOptions>)
            && one.ImplementationType?.Assembly == typeof(EndpointOptions).Assembly);
        builder.Services[builder.Services.IndexOf(ofOrleans)] = ServiceDescriptor.Singleton<IPostConfigureOptions<EndpointOptions>>(
            new PostConfigureOptions<EndpointOptions>(null, static silo => silo.AdvertisedIPAddress ??= IPAddress.Parse("192.0.2.9")));
        using var host = builder.Build();

        var endpoints = OptionsOf<EndpointOptions>(host);
        Assert.Equal(expected, IPAddress.IsLoopback(endpoints.AdvertisedIPAddress));
        Assert.Equal(expected ? 31111 : 30000, endpoints.GatewayPort);
    }

    [Fact]
    public void Named_providers_get_the_keyspace_of_the_application_and_replace_the_default_stream_provider()
    {
        var builder = Hosts.Begin(null, InWest, "MultiDc:Orleans:LeaseTime=15s");
        OrleansPage.NameProviders(builder);
        using var host = builder.Build();

        var carts = host.Services.GetRequiredService<IOptionsMonitor<MultiDcStorageOptions>>().Get("carts");
        Assert.Equal(("shop", "shop"), (carts.Application, carts.Keyspace));
        Assert.Equal("shop-cluster", OptionsOf<MultiDcClusteringOptions>(host).Keyspace);
        Assert.Equal(TimeSpan.FromSeconds(15), OptionsOf<MultiDcGlobalGrainOptions>(host).LeaseTime);
        Assert.Equal(["orders"], builder.Services.Where(static one => one.ServiceType == typeof(IStreamProvider)).Select(KeyOf));
    }

    [Fact]
    public void Providers_that_the_application_has_chosen_are_kept()
    {
        var builder = Hosts.Begin(null, InWest);
        builder.UseOrleans(static silo => silo
            .UseLocalhostClustering().UseInMemoryReminderService().AddMultiDcGrainStorageAsDefault(static own => own.Keyspace = "own"));
        var chosen = Providers();
        builder.UseOrleans(static silo => silo.UseMultiDcApplication("shop"));
        using var host = builder.Build();

        Assert.Equal(chosen, Providers());
        Assert.Equal("own", host.Services.GetRequiredService<IOptionsMonitor<MultiDcStorageOptions>>().Get("Default").Keyspace);

        ServiceDescriptor[] Providers() => [.. builder.Services.Where(static one =>
            one.ServiceType == typeof(IMembershipTable) || one.ServiceType == typeof(IReminderTable)
            || one.ServiceType == typeof(IGrainStorage))];
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void There_is_one_health_check_for_the_store_and_one_for_grains(bool addsOwn)
    {
        var builder = Hosts.Begin(null, InWest);
        builder.UseOrleans(static silo => silo.UseMultiDcApplication("shop"));
        if (addsOwn)
        {
            builder.Services.AddHealthChecks().AddMultiDc();
        }

        using var host = builder.Build();
        Assert.Equal(
            ["multidc", "multidc-grains"], OptionsOf<HealthCheckServiceOptions>(host).Registrations.Select(static one => one.Name).Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_settings_file_adds_to_the_configuration_and_finds_the_files_beside_it(bool usesHostBuilder)
    {
        using var folder = new TemporaryFolder();
        var file = folder.File(
            "multidc.json", """{ "MultiDc": { "Orleans": { "Keyspace": "live" }, "Tls": { "CaFile": "${ConfigFolder}/ca.pem" } } }""");
        string[] settings = [InWest, $"MultiDc:Orleans:SettingsFile={file}"];

        using var host = usesHostBuilder
            ? new HostBuilder().ConfigureAppConfiguration(sources => sources.AddCommandLine(settings))
                .UseOrleans(static silo => silo.UseMultiDcApplication("shop")).Build()
            : Hosts.Silo("shop", null, settings);

        Assert.Equal("live", OptionsOf<MultiDcReminderTableOptions>(host).Keyspace);
        Assert.Equal(folder.File("ca.pem"), host.Services.GetRequiredService<IConfiguration>()["MultiDc:Tls:CaFile"]);
    }

    [Theory]
    [InlineData("MultiDc:Orleans:Keyspace", "copy", "('copy' and 'live')")]
    [InlineData("ConnectionStrings:multidc", "Gateways=north=127.0.0.1:1", "name a system")]
    public void A_settings_file_that_contradicts_the_configuration_is_refused(string key, string value, string expected)
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("multidc.json", """
            { "MultiDc": { "Orleans": { "Keyspace": "live" }, "Datacenter": "east",
              "Datacenters": [ { "Name": "east", "Gateways": [ "127.0.0.1:1" ] } ] } }
            """);
        string[] arguments = [$"MultiDc:Orleans:SettingsFile={file}", $"{key}={value}"];

        var refusal = Assert.Throws<OrleansConfigurationException>(() => Hosts.Silo("shop", null, arguments));

        Assert.Contains(key, refusal.Message);
        Assert.Contains(expected, refusal.Message);
    }

    [Fact]
    public void Code_that_contradicts_the_settings_file_is_refused()
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("multidc.json", """{ "MultiDc": { "Orleans": { "Keyspace": "live" } } }""");
        var builder = Hosts.Begin(null, InWest, $"MultiDc:Orleans:SettingsFile={file}");

        var refusal = Assert.Throws<OrleansConfigurationException>(
            () => builder.UseOrleans(static silo => silo.UseMultiDcApplication("shop", static options => options.Keyspace = "copy")));

        Assert.Contains("'live' with the settings file, but 'copy' in code", refusal.Message);
    }

    private static string? KeyOf(ServiceDescriptor service) => service.ServiceKey as string;

    private static T OptionsOf<T>(IHost host)
        where T : class => host.Services.GetRequiredService<IOptions<T>>().Value;
}
