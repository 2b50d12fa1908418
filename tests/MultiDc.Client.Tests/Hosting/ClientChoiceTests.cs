using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Server.Hosting;
using static MultiDc.Client.Tests.Hosting.ConnectionStringTests;

namespace MultiDc.Client.Tests.Hosting;

/// <summary>Which system a configuration means. These tests create no client, so nothing connects.</summary>
public sealed class ClientChoiceTests
{
    private const string Section = "MultiDc:Datacenter=s MultiDc:Datacenters:0:Name=s MultiDc:Datacenters:0:Gateways:0=section:1";
    private const string Local = "dc1: dc1=127.0.0.1:30000";

    [Theory]
    [InlineData("", Local)]
    [InlineData("MultiDc:Application=shop MultiDc:DefaultTimeout=00:00:03 ConnectionStrings:db=Host=db", Local)]
    [InlineData("ConnectionStrings:MultiDc=Gateways=a=h:1,b=h:2 MultiDc:Datacenter=b", "b: a=h:1 b=h:2")]
    [InlineData($"{Section} ConnectionStrings:multidc=Host=db", "s: s=section:1")]
    public void The_section_comes_first_then_the_default_string_then_the_local_silo(string settings, string topology)
    {
        var builder = Builder(settings);
        builder.AddMultiDcClient();
        Assert.Equal(topology, TopologyOf(OptionsOf(builder)));
        Assert.Empty(OptionsOf(builder).Ignored);
        Assert.Equal(topology, TopologyOf(MultiDcClientOptions.Read(builder.Configuration)));
    }

    [Fact]
    public void A_string_that_loses_against_the_section_is_reported() => Assert.Contains(
        "ConnectionStrings:multidc has no effect",
        Assert.Single(MultiDcClientOptions.Read(Builder($"{Section} ConnectionStrings:multidc=Gateways=h:1").Configuration).Ignored),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("MutliDc:Datacenter=a", "MutliDc has no effect")]
    [InlineData("MultiDc=host:1", "MultiDc has no effect")]
    [InlineData("MultiDc:ConnectionString=host:1", "MultiDc:ConnectionString is not a setting")]
    [InlineData("MultiDc:ClusterId=shop", "Datacenters is empty")]
    [InlineData("MultiDc:Datacenter=east", "Datacenters is empty")]
    [InlineData("ConnectionStrings:multidc=", "ConnectionStrings:multidc is empty")]
    [InlineData("ConnectionStrings:multi-dc=host:1", "ConnectionStrings:multi-dc is not used")]
    [InlineData("ConnectionString:multidc=host:1", "ConnectionString:multidc is not used")]
    [InlineData("ConnectionStrings:shop=Gateways=host:1", "ConnectionStrings:shop is not used")]
    public void An_attempt_to_name_a_system_never_means_the_local_silo(string settings, string cause) =>
        Refused(cause, () => Builder(settings).AddMultiDcClient());

    [Theory]
    [InlineData("shpo", "has no ConnectionStrings:shpo (did you mean shop?)")]
    [InlineData("multidc", "has no ConnectionStrings:multidc")]
    [InlineData("Host=db;Password=hunter2", "the name of a connection string is expected")]
    public void A_missing_name_is_refused(string name, string cause)
    {
        var builder = Builder("ConnectionStrings:shop=host:1 ConnectionStrings:database=x");
        Refused(cause, () => builder.AddMultiDcClient(name));
        Refused(cause, () => builder.AddKeyedMultiDcClient(name));
        Refused(cause, () => MultiDcClientOptions.Read(builder.Configuration, name));
    }

    [Fact]
    public void Code_overrides_the_string_and_the_string_overrides_the_section()
    {
        var builder = Builder(
            $"{Section} MultiDc:ClusterId=one MultiDc:RingRefreshPeriod=00:00:07 "
            + "ConnectionStrings:shop=Gateways=h:1;ClusterId=two;Timeout=4");
        builder.AddMultiDcClient("shop", static options => options.DefaultTimeout = TimeSpan.FromSeconds(5));
        var options = OptionsOf(builder);
        Assert.Equal(
            ("s: s=h:1", "two", 7, 5),
            (TopologyOf(options), options.ClusterId, options.RingRefreshPeriod.Seconds, options.DefaultTimeout.Seconds));

        MultiDcClientOptions? keyed = null;
        builder.AddKeyedMultiDcClient("shop", options => keyed = options);
        Assert.Equal(("dc1: dc1=h:1", 10), (TopologyOf(keyed!), keyed!.RingRefreshPeriod.Seconds));
    }

    [Fact]
    public void A_section_has_settings_or_a_string_and_must_be_right()
    {
        var configuration = Builder($"{Section.Replace("MultiDc", "Old")} New=host:1 Odd:Tls:CaFil=ca.pem").Configuration;
        Assert.Equal("s: s=section:1", TopologyOf(MultiDcClientOptions.Read(configuration.GetSection("Old"))));
        Assert.Equal("dc1: dc1=host:1", TopologyOf(MultiDcClientOptions.Read(configuration.GetSection("New"))));
        Refused("Odd:Tls:CaFil is not a setting", () => MultiDcClientOptions.Read(configuration.GetSection("Odd")));
        Refused("no section 'Missing'", () => MultiDcClientOptions.Read(configuration.GetSection("Missing")));
    }

    [Theory]
    [InlineData("a b")]
    [InlineData("a section")]
    [InlineData("section a")]
    [InlineData("a silo")]
    [InlineData("silo a")]
    public void A_named_client_never_replaces_another_one_and_is_never_replaced(string calls)
    {
        var system = calls.Contains("silo", StringComparison.Ordinal) ? "" : " ConnectionStrings:multidc=host:3";
        var builder = Builder($"ConnectionStrings:a=host:1 ConnectionStrings:b=host:2{system}");
        Add(calls.Split(' ')[0]);
        Refused("Use AddKeyedMultiDcClient", () => Add(calls.Split(' ')[1]));

        object Add(string what) => what switch
        {
            "silo" => builder.UseOrleans(static silo => silo.UseMultiDc()),
            "section" => builder.AddMultiDcClient(),
            _ => builder.AddMultiDcClient(what),
        };
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Providers_add_no_second_client(bool isSilo)
    {
        var builder = Builder("MultiDc:Application=shop");
        builder.Services.TryAddMultiDcClient().TryAddMultiDcClient();
        _ = isSilo ? builder.UseOrleans(static silo => silo.UseMultiDc()) : builder.AddMultiDcClient();
        builder.Services.TryAddMultiDcClient();
        Assert.Single(builder.Services, static service => service.ServiceType == typeof(IMultiDcClient));
        Assert.Single(builder.Services, static service => service.ServiceType == typeof(Locks.IMultiDcLocks));
        Assert.DoesNotContain(builder.Services, MultiDcProviderExtensions.Fallbacks.Contains);
        Assert.Equal(isSilo, builder.Services.HostsMultiDc());
    }

    [Fact]
    public void A_provider_without_a_key_gets_the_local_silo_only_if_there_is_no_keyed_client()
    {
        var services = new ServiceCollection().TryAddMultiDcClient();
        using var without = services.BuildServiceProvider();
        Assert.Equal(Local, TopologyOf(without.GetRequiredService<HostClients>().ReadConfiguration()));

        using var with = services.AddKeyedMultiDcClient("shop", "host:1").BuildServiceProvider();
        Refused("only keyed clients, such as 'shop'", () => with.GetRequiredService<HostClients>().ReadConfiguration());
        Refused("already a client with the key", () => services.AddKeyedMultiDcClient("Shop", "host:2"));
        Assert.Contains("Known keys: 'shop'", Assert.Throws<InvalidOperationException>(() => with.GetMultiDcClient("shpo")).Message);
    }

    internal static HostApplicationBuilder Builder(string settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(settings.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static setting => setting.Split('=', 2)).Select(static pair => KeyValuePair.Create(pair[0], (string?)pair[1])));
        return builder;
    }

    private static MultiDcClientOptions OptionsOf(HostApplicationBuilder builder) =>
        ((ClientSettings)builder.Services.Single(static one => one.ServiceType == typeof(ClientSettings)).ImplementationInstance!).Options;

    private static void Refused(string cause, Func<object> act)
    {
        var message = Assert.Throws<OptionsValidationException>(act).Message;
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }
}
