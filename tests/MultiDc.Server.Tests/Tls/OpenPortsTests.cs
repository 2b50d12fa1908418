using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Hosting;
using MultiDc.Testing.Certificates;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Tls;

/// <summary>What a silo needs to listen on an address. Nothing listens here.</summary>
[Trait("Tier", "quick")]
public sealed class OpenPortsTests : IDisposable
{
    private readonly TestCertificates certificates = new("ours");

    public void Dispose() => certificates.Dispose();

    [Theory]
    [InlineData("127.0.0.1", "")]
    [InlineData("0.0.0.0", "Tls Key")]
    [InlineData("0.0.0.0", "Tls Key Tls:Mode=Require Access:Mode=Enforce")]
    [InlineData("0.0.0.0", "Insecure=true")]
    [InlineData("0.0.0.0", "Tls Key Insecure=true Tls:Mode=Accept")]
    [InlineData("0.0.0.0", "Tls Key Insecure=true Access:Mode=Report")]
    public void A_silo_starts_if_it_is_local_secured_or_insecure(string address, string settings) =>
        Assert.Null(Record.Exception(() => RequireSecurity(address, settings)));

    [Theory]
    [InlineData("0.0.0.0", "", "TLS is off")]
    [InlineData("::", "Key Access:Mode=Enforce", "TLS is off")]
    [InlineData("0.0.0.0", "Tls", "SiloKey is empty")]
    [InlineData("0.0.0.0", "Tls Key Access:Mode=Off", "Access:Mode is Off")]
    [InlineData("127.0.0.1", "Tls Key Access:Mode=Report", "Access:Mode is Report")]
    [InlineData("127.0.0.1", "Tls Key Tls:Mode=Accept", "Tls:Mode is Accept")]
    [InlineData("0.0.0.0", "Tls Key Tls:Mode=Dial", "Tls:Mode is Dial")]
    public void Any_other_is_refused_with_what_it_lacks(string address, string settings, string lack)
    {
        var refusal = Assert.Throws<OptionsValidationException>(() => RequireSecurity(address, settings));
        Assert.All([lack, "multidc init", "MultiDc:Insecure"], text => Assert.Contains(text, refusal.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void Tickets_never_cross_a_network_without_Tls() => Assert.Contains(
        "needs TLS",
        Assert.Throws<OptionsValidationException>(() => RequireSecurity("0.0.0.0", "Key Insecure=true Access:Mode=Enforce")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("Tls Key", AccessMode.Enforce, "admin")]
    [InlineData("Tls Key Access:Administrators:0=root", AccessMode.Enforce, "root")]
    [InlineData("Tls Key Insecure=true", AccessMode.Off, "")]
    [InlineData("", AccessMode.Off, "")]
    public void Tls_turns_permissions_on(string settings, AccessMode mode, string administrators)
    {
        var access = Read(settings).Access;
        Assert.Equal((mode, administrators), (access.Mode, string.Join(' ', access.Administrators)));
    }

    [Fact]
    public async Task An_application_is_refused_before_its_store_is_created()
    {
        using var folder = new TemporaryFolder();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["MultiDc:DataFolder"] = folder.File("data");
        builder.Configuration["MultiDc:Datacenter"] = builder.Configuration["MultiDc:Datacenters:0:Name"] = "dc1";
        builder.UseOrleans(static silo => silo.UseLocalhostClustering().UseMultiDc()
            .Configure<EndpointOptions>(static own => own.GatewayListeningEndpoint = new(IPAddress.Any, 0)));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.Contains("multidc init", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(folder.File("data")));
    }

    private void RequireSecurity(string address, string settings)
    {
        var endpoints = new EndpointOptions
        {
            AdvertisedIPAddress = IPAddress.Loopback, SiloListeningEndpoint = new(IPAddress.Parse(address), 1),
        };
        new OpenPorts(Options.Create(Read(settings)), Options.Create(endpoints)).RequireSecurity();
    }

    // The words "Tls" and "Key" are set in code, and the others in the configuration.
    private MultiDcOptions Read(string settings)
    {
        var words = $"{settings} Datacenter=dc1 Datacenters:0:Name=dc1".Split(' ');
        var values = words.Select(static word => word.Split('=')).Where(static pair => pair.Length == 2)
            .ToDictionary(static pair => $"MultiDc:{pair[0]}", static string? (pair) => pair[1]);
        return SiloSettings.Read(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), options =>
        {
            options.SiloKey = words.Contains("Key") ? new('k', 32) : "";
            if (words.Contains("Tls"))
            {
                certificates.Configure(options.Tls, certificates.OfSilos("dc1"));
            }
        }).Options;
    }
}
