using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Server.Hosting;

namespace MultiDc.Client.Tests.Hosting;

/// <summary>What a client does with settings that it does not know, or cannot use.</summary>
public sealed class ClientSectionTests
{
    private const string Datacenters = """ "Datacenter": "a", "Datacenters": [ { "Name": "a", "Gateways": [ "host:1" ] } ] """;
    private readonly LogLines log = new();

    private List<string> Lines => [.. log.Records.Select(static line => $"{line.Level} {line.Id.Id}: {line.Message}")];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_with_misspelled_settings_starts_and_logs_all_of_them_once(bool isOrleansClient)
    {
        Start(
            $$"""
            {{Datacenters}}, "Cluster": "shop", "defaulttimeout": "00:00:03", "DataFoldr": "x",
            "Router": { "AttemptTimeot": "00:00:01" }, "Links": { "PingIntervall": "00:00:01" }
            """,
            isOrleansClient);
        Assert.Equal(
            [
                "Warning 4001: The client ignores a part of the configuration section MultiDc: "
                + "MultiDc:Cluster is not a setting (did you mean ClusterId?); "
                + "MultiDc:DataFoldr is not a setting (did you mean DataFolder?); "
                + "MultiDc:Links:PingIntervall is not a setting (did you mean PingInterval?); "
                + "MultiDc:Router:AttemptTimeot is not a setting (did you mean AttemptTimeout?)",
            ],
            Lines);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_misspelled_setting_is_logged_when_the_process_starts_and_not_with_the_first_request(bool isSetByCode)
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["MultiDc:Cluster"] = "shop",
            ["MultiDc:Datacenter"] = "a",
            [isSetByCode ? "MultiDc:Weight" : "MultiDc:Datacenters:0:Name"] = isSetByCode ? "1" : "a",
            [isSetByCode ? "MultiDc:DataFolder" : "MultiDc:Datacenters:0:Gateways:0"] = "host:1",
        }).Build();
        var services = new ServiceCollection();
        services.AddLogging(logging => logging.AddProvider(log).SetMinimumLevel(LogLevel.Warning));
        services.AddMultiDcClient(
            configuration, !isSetByCode ? null : static options => options.Datacenters.Add(new() { Name = "a", Gateways = { "host:1" } }));
        services.AddSingleton<IDatacenterLinks>(new FakeDatacenters());
        using var provider = services.BuildServiceProvider();

        await Assert.Single(provider.GetServices<IHostedService>()).StartAsync(CancellationToken.None);
        Assert.Contains("MultiDc:Cluster is not a setting (did you mean ClusterId?)", Assert.Single(Lines), StringComparison.Ordinal);

        _ = provider.GetRequiredService<IMultiDcClient>();
        Assert.Single(Lines);
    }

    [Fact]
    public void A_client_knows_every_setting_of_a_silo()
    {
        var settings = typeof(MultiDcOptions).GetProperties().Select(static property => property.Name).ToArray();
        var ofClients = typeof(MultiDcClientOptions).GetProperties().Select(static property => property.Name);
        Assert.Equal(settings.Except(ofClients).Order(StringComparer.Ordinal), ClientSection.SettingsOfSilos);

        Start(Datacenters + string.Concat(ClientSection.SettingsOfSilos.Select(static name => $", \"{name}\": \"1\"")));
        Start($$"""{{Datacenters}}, "Keyspaces": [ { "Name": "orders", "ShardCount": 3 } ], "PreferredLeaderDatacenters": [ "a" ]""");
        Assert.Empty(Lines);
    }

    [Theory]
    [InlineData(""" "Datacentres": [] """, "MultiDc:Datacentres is not a setting (did you mean Datacenters?)")]
    [InlineData(
        """ "Datacenters": [ { "Name": "a", "Gateway": [ "host:1" ] } ] """,
        "MultiDc:Datacenters:0:Gateway is not a setting (did you mean Gateways?)")]
    [InlineData(
        """ "Datacenters": [ { "Name": "a", "Gateways": "host:1" } ] """,
        "MultiDc:Datacenters:0:Gateways must be a list: write [ \"host:1\" ], or set MultiDc:Datacenters:0:Gateways:0")]
    [InlineData(
        """ "Datacenters": { "Name": "a", "Gateways": [ "host:1" ] } """,
        "MultiDc:Datacenters must be a list: put its object between [ and ]")]
    [InlineData(""" "Datacenters": "a" """, "MultiDc:Datacenters must be a list of objects, not 'a'")]
    public void Options_that_cannot_work_are_refused_with_the_mistake_first(string settings, string mistake)
    {
        var refused = Assert.Throws<OptionsValidationException>(() => Start($""" "Datacenter": "a", {settings} """));
        Assert.Equal($"MultiDc options: {mistake}", refused.Failures.First());
        Assert.NotEmpty(refused.Failures.Skip(1));
    }

    private void Start(string settings, bool isOrleansClient = false)
    {
        using var json = new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "MultiDc": { {{settings}} } }"""));
        var configuration = new ConfigurationBuilder().AddJsonStream(json).Build();
        var services = new ServiceCollection();
        services.AddLogging(logging => logging.AddProvider(log).SetMinimumLevel(LogLevel.Warning));
        if (isOrleansClient)
        {
            new ClientBuilder(services, configuration).UseMultiDc();
        }
        else
        {
            services.AddMultiDcClient(configuration);
        }

        services.AddSingleton<IDatacenterLinks>(new FakeDatacenters());
        using var provider = services.BuildServiceProvider();
        Assert.Same(provider.GetRequiredService<IMultiDcClient>(), provider.GetRequiredService<IMultiDcClient>());
    }
}
