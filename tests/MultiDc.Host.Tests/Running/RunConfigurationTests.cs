using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
public sealed class RunConfigurationTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    // Variables for the tests, such as MULTIDC_REWRITE, would count as settings.
    private readonly DictionaryEntry[] hidden =
    [
        .. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Where(static variable => ((string)variable.Key).StartsWith("MULTIDC_", StringComparison.Ordinal)),
    ];

    public RunConfigurationTests() => Array.ForEach(hidden, static one => Environment.SetEnvironmentVariable((string)one.Key, null));

    public void Dispose()
    {
        Array.ForEach(hidden, static one => Environment.SetEnvironmentVariable((string)one.Key, (string?)one.Value));
        folder.Dispose();
    }

    [Fact]
    public void With_nothing_the_development_configuration_is_used_and_valid()
    {
        var configuration = RunConfiguration.Read(folder.Path, null, []);
        var (multiDc, silo) = SiloConfiguration.Read(configuration.Values);

        Assert.Contains("for development", Assert.Single(configuration.Sources), StringComparison.Ordinal);
        Assert.Equal(("dc1", "./data/dc1", 30000), (multiDc.Datacenter, multiDc.DataFolder, silo.GatewayPort));
    }

    [Fact]
    public void Settings_alone_change_the_development_configuration_unless_they_list_datacenters()
    {
        Assert.Equal("30001", RunConfiguration.Read(folder.Path, null, [new("Silo:GatewayPort", "30001")]).Values["Silo:GatewayPort"]);

        var own = RunConfiguration.Read(folder.Path, null, [new("MultiDc:Datacenters:0:Name", "x")]);
        Assert.Equal(["--set"], own.Sources);
        Assert.Null(own.Values["MultiDc:DataFolder"]);
    }

    [Fact]
    public async Task A_silo_ignores_the_settings_file_of_an_application_in_the_same_environment()
    {
        const string Variable = "MultiDc__Orleans__SettingsFile";
        var configuration = RunConfiguration.Read(folder.Path, null, [new("MultiDc:DataFolder", Path.Combine(folder.Path, "data"))]);
        Environment.SetEnvironmentVariable(Variable, Path.Combine(folder.Path, "multidc.json"));
        try
        {
            using var host = await SiloHost.BuildAsync(configuration.Values, CancellationToken.None);
            Assert.Empty(host.Services.GetRequiredService<SiloSettings>().DoubtfulSettings);
        }
        finally
        {
            Environment.SetEnvironmentVariable(Variable, null);
        }
    }

    [Fact]
    public void A_setting_given_twice_has_its_last_value() =>
        Assert.Equal("2", RunConfiguration.Read(folder.Path, null, [new("Silo:SiloPort", "1"), new("silo:siloport", "2")]).Values["Silo:SiloPort"]);

    [Theory]
    [InlineData("""{ "Logging": { "LogLevel": { "Default": "Information" } }, "AllowedHosts": "*" }""", true)]
    [InlineData("""{ "MutliDc": { "Datacenter": "east" } }""", false)]
    [InlineData("""{ "Silo": { "Name": "a" } }""", false)]
    public void The_file_of_a_web_app_is_not_that_of_a_silo(string content, bool isForDevelopment)
    {
        folder.File("appsettings.json", content);
        var values = RunConfiguration.Read(folder.Path, null, []).Values;

        Assert.Equal((isForDevelopment ? "dc1" : null, "Warning"), (values["MultiDc:Datacenter"], values["Logging:LogLevel:Default"]));
    }

    [Fact]
    public void An_empty_setting_closes_a_port_but_turns_no_security_off()
    {
        var file = folder.File("given.json", """{ "Web": { "Address": "127.0.0.1:8090" }, "MultiDc": { "SiloKey": "kept" } }""");
        var values = RunConfiguration.Read(folder.Path, file, [new("Web:Address", ""), new("MultiDc:SiloKey", "")]).Values;
        Assert.Equal(("", "kept"), (values["Web:Address"], values["MultiDc:SiloKey"]));
    }

    [Fact]
    public void The_later_source_wins()
    {
        var local = folder.File("appsettings.json", """{ "A": "local", "B": "local", "C": "local", "D": "local" }""");
        var file = folder.File("given.json", """{ "B": "file", "C": "file", "D": "file" }""");
        Environment.SetEnvironmentVariable("MULTIDC_C", "environment");
        Environment.SetEnvironmentVariable("MULTIDC_D", "environment");
        try
        {
            var configuration = RunConfiguration.Read(folder.Path, file, [new("D", "set")]);

            Assert.Equal([local, file, "environment variables MULTIDC_*", "--set"], configuration.Sources);
            Assert.Equal(["local", "file", "environment", "set"], new[] { "A", "B", "C", "D" }.Select(key => configuration.Values[key]));
        }
        finally
        {
            Environment.SetEnvironmentVariable("MULTIDC_C", null);
            Environment.SetEnvironmentVariable("MULTIDC_D", null);
        }
    }
}
