using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Host.Tests.Running;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Examples;

[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class ReadmeHostingExampleTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public void A_silo_is_configured_as_shown()
    {
        // Its certificates are not here, and nothing else is wrong.
        var wrong = Assert.Throws<OptionsValidationException>(static () => ReadmeHostingExamples.AddSilo(
            Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null), Convert.ToHexStringLower(new byte[32])));
        Assert.StartsWith("MultiDc options: Tls: certs/east.pem cannot be read", Assert.Single(wrong.Failures), StringComparison.Ordinal);
    }

    [Fact]
    public void An_Orleans_client_with_TLS_is_configured_as_shown()
    {
        // Its certificates are not here, and nothing else is wrong.
        var wrong = Assert.Throws<OptionsValidationException>(
            static () => ReadmeHostingExamples.AddOrleansClient(Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null)));
        Assert.StartsWith("MultiDc options: Tls: certs/shop.pem cannot be read", Assert.Single(wrong.Failures), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_application_outside_of_the_silos_reaches_them_as_shown()
    {
        var ports = FreePorts.Find();
        await using var silo = await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, folder.Path));
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["MultiDc:Datacenter"] = "dc1",
            ["MultiDc:DefaultTimeout"] = "00:01:00",
            ["MultiDc:Datacenters:0:Name"] = "dc1",
            ["MultiDc:Datacenters:0:Gateways:0"] = $"127.0.0.1:{ports.Gateway}",
        });
        ReadmeHostingExamples.AddHealthChecks(builder);
        var (app, carts) = ReadmeHostingExamples.BuildApp(builder);
        using (app)
        {
            await app.StartAsync();
            Assert.IsType<Applied>(await carts.PutAsync("default", "cart/42", "2 items"));
            Assert.Equal("2 items", Assert.IsType<ReadServed>(await carts.GetAsync("default", "cart/42")).Entry!.ValueText());
            await Poll.UntilAsync(
                "all is well",
                () => app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(),
                static report => report.Status == HealthStatus.Healthy,
                static report => $"{report.Status}: {report.Entries["multidc"].Description}",
                TimeSpan.FromMinutes(1));
            await app.StopAsync();
        }
    }
}
