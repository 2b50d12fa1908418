using Microsoft.Extensions.Configuration;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Hosting;
using MultiDc.OrleansStreams.Provider;

namespace MultiDc.OrleansStreams.Tests.Hosting;

[Trait("Tier", "quick")]
public sealed class ConfigurationTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    [Fact]
    public void Silos_and_clients_get_the_provider_from_the_same_section()
    {
        var settings = Section("Retention=02:00:00", "ParkPoisonEvents=true");

        var options = ProviderOf(hosts.Silo(static _ => { }, settings)).Context.Options;

        Assert.Equal(TimeSpan.FromHours(2), options.Retention);
        Assert.True(options.ParkPoisonEvents);
        Assert.Equal("events", ProviderOf(hosts.Client(settings)).Name);
    }

    [Fact]
    public void A_size_can_have_a_unit() =>
        Assert.Equal(4L << 30, ProviderOf(hosts.Silo(static _ => { }, Section("maxBacklogBytes=4Gi"))).Context.Options.MaxBacklogBytes);

    [Fact]
    public void An_invalid_size_is_refused_by_name() =>
        Assert.Contains("events:MaxBacklogBytes '4m' is not a size", ProblemsOf(static _ => { }, "MaxBacklogBytes=4m"));

    [Fact]
    public void A_null_that_a_chained_configuration_hides_keeps_the_default()
    {
        var inner = new ConfigurationBuilder().AddInMemoryCollection([new("events:Keyspace", null)]).Build();
        var section = new ConfigurationBuilder().AddConfiguration(inner).Build().GetSection("events");

        var services = hosts.Silo(silo => new StreamProviderBuilder().Configure(silo, "events", section));

        Assert.Equal("default", ProviderOf(services).Context.Options.Keyspace);
    }

    [Fact]
    public void A_misspelled_setting_is_refused() => Assert.Matches(
        "Orleans:Streaming:events:Retension is not a setting.*Retention", ProblemsOf(static _ => { }, "Retension=02:00:00"));

    [Fact]
    public void All_invalid_options_are_reported_together()
    {
        string[] settings =
        [
            "Retention=-00:00:01", "AbsentSubscriberRetention=36501.00:00:00", "PoisonTimeout=-00:00:01", "IdleTimeout=-00:00:01",
            "MaxBacklogBytes=0",
        ];

        var problems = ProblemsOf(static _ => { }, settings);

        Assert.Contains("provider 'events'", problems);
        Assert.All(settings, setting => Assert.Contains($" {setting.Replace("=", " is ")}. Use", problems));
    }

    [Fact]
    public void Streams_must_be_stored_where_global_grains_are()
    {
        var problems = ProblemsOf(
            silo => silo.UseMultiDcGlobalGrains().Services.AddKeyedSingleton("other", hosts.Store.CreateClient()),
            "Application=other", "Keyspace=other", "ServiceKey=other");

        Assert.Contains("Application is 'other' instead of 'shop'", problems);
        Assert.Contains("Keyspace is 'other' instead of 'default'", problems);
        Assert.Contains("a connection of its own", problems);
    }

    [Fact]
    public void Without_global_grains_the_provider_chooses_where_streams_are_stored()
    {
        var services = hosts.Silo(static _ => { }, Section("Application=other", "Keyspace=streams"));

        Validate(services);

        Assert.Equal("streams", ProviderOf(services).Keyspace.Name);
        Assert.StartsWith("other/", ProviderOf(services).Keyspace.Keys.AllHeads);
    }

    [Fact]
    public void Streams_alone_make_no_class_of_the_application_global() =>
        Assert.Equal([StreamGrains.TypeName], GlobalTypesOf(hosts.Default));

    [Fact]
    public void Adding_streams_after_global_grains_keeps_those_global() =>
        Assert.Contains("forwarder", GlobalTypesOf(hosts.Silo(static silo => silo.UseMultiDcGlobalGrains().AddMultiDcStreams("events"))));

    private static string[] Section(params string[] settings) =>
        [.. settings.Append("ProviderType=MultiDc").Select(static setting => $"Orleans:Streaming:events:{setting}")];

    private static DurableStreamProvider ProviderOf(IServiceProvider services) =>
        Assert.IsType<DurableStreamProvider>(services.GetRequiredKeyedService<IStreamProvider>("events"));

    private static IEnumerable<string> GlobalTypesOf(IServiceProvider services) => services.GetRequiredService<IClusterManifestProvider>()
        .LocalGrainManifest.Grains.Where(static one => GlobalTypes.IsGlobal(one.Value)).Select(static one => $"{one.Key}");

    private static void Validate(IServiceProvider services) =>
        services.GetServices<IConfigurationValidator>().OfType<OptionRules.Validator>().Single().ValidateConfiguration();

    private string ProblemsOf(Action<ISiloBuilder> configure, params string[] settings) =>
        Assert.Throws<OrleansConfigurationException>(() => Validate(hosts.Silo(configure, Section(settings)))).Message;
}
