using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Host.Silo;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

public sealed class DurationSettingsTests
{
    private const string Period = "MultiDc:RingRefreshPeriod";

    [Theory]
    [InlineData("5s", 5)]
    [InlineData("1h30m", 5_400)]
    [InlineData(" 1500ms ", 1.5)]
    [InlineData("00:00:05", 5)]
    [InlineData("1.00:00:00", 86_400)]
    public void A_silo_reads_units_and_the_form_of_dotnet_without_a_warning(string text, double seconds)
    {
        var settings = ReadAsSilo(Period, text);
        Assert.Equal(seconds, settings.Options.RingRefreshPeriod.TotalSeconds);
        Assert.Empty(settings.DoubtfulSettings);
    }

    [Theory]
    [InlineData("5", 5)]
    [InlineData("24:00:00", 24)]
    public void A_value_that_dotnet_would_read_as_days_is_refused(string text, int days)
    {
        var expected = $"'{text}' is ambiguous, because .NET would read it as {days} days";
        var ofSilo = Assert.Throws<OptionsValidationException>(() => ReadAsSilo(Period, text));
        var ofClient = Assert.ThrowsAny<Exception>(() => MultiDcClientOptions.Read(With("MultiDc:DefaultTimeout", text)));

        Assert.Contains($"{Period} {expected}", ofSilo.Message, StringComparison.Ordinal);
        Assert.Contains($"MultiDc:DefaultTimeout {expected}", ofClient.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1M")]
    [InlineData("soon")]
    [InlineData("999999999999d")]
    public void Anything_else_is_refused_with_examples(string text)
    {
        var refusal = Assert.Throws<OptionsValidationException>(() => ReadAsSilo(Period, text));
        Assert.Contains($"{Period} '{text}' is not a duration, such as 500ms", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Clients_nested_sections_and_the_sections_of_the_executable_read_units_too()
    {
        Assert.Equal(TimeSpan.FromSeconds(2), MultiDcClientOptions.Read(With("MultiDc:Links:PingTimeout", "2s")).Links.PingTimeout);
        var (_, silo) = SiloConfiguration.Read(With("Silo:ProbeTimeout", "7s"));
        Assert.Equal(TimeSpan.FromSeconds(7), silo.ProbeTimeout);
    }

    private static SiloSettings ReadAsSilo(string path, string text) => SiloSettings.Read(With(path, text), static _ => { });

    private static IConfiguration With(string path, string text) => new ConfigurationBuilder().AddInMemoryCollection(
        new Dictionary<string, string?>
        {
            ["MultiDc:Datacenter"] = "dc1",
            ["MultiDc:Datacenters:0:Name"] = "dc1",
            ["MultiDc:Datacenters:0:Gateways:0"] = "127.0.0.1:1",
            ["MultiDc:DataFolder"] = "data",
            [path] = text,
        }).Build();
}
