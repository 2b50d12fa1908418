using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.Testing;
using MultiDc.Testing.Certificates;
using Orleans.Configuration;
using Xunit.Abstractions;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Prints what TLS on an application's ports costs, compared with plain Orleans.</summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "long")]
public sealed class TlsCostTests(SharedSystem system, ITestOutputHelper output)
{
    private const int Rounds = 9;
    private const int WarmUpRounds = 4;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    [Fact]
    public async Task A_client_calls_a_silo_with_and_without_TLS()
    {
        string[] settings = ["MultiDc:Application=cost", "Orleans:ClusterId=cost"];
        var secured = system.Cluster.SettingsFor("dc1");
        using var tlsSilo = await StartAsync(Hosts.Begin(secured, settings).UseOrleans(static silo => silo.UseMultiDcClustering()));
        using var tls = await StartAsync(Hosts.Begin(secured, settings).UseOrleansClient(static client => client.UseMultiDcClustering()));
        var gateway = TestPorts.Next();
        using var plainSilo =
            await StartAsync(Hosts.Begin(null).UseOrleans(silo => silo.UseLocalhostClustering(TestPorts.Next(), gateway)));
        using var plain = await StartAsync(Hosts.Begin(null).UseOrleansClient(client => client.UseLocalhostClustering(gateway)));
        var tlsGateway = tlsSilo.Services.GetRequiredService<IOptions<EndpointOptions>>().Value.GatewayPort;
        Assert.StartsWith(PortProbe.Refusal, await PortProbe.GreetWithoutTlsAsync(new(IPAddress.Loopback, tlsGateway)));

        foreach (var (callers, bytes) in new[] { (64, 100), (1, 100), (64, 16 * 1024) })
        {
            var ratios = new List<double>();
            for (var round = 0; round < Rounds; round++)
            {
                var without = await MeasureAsync(plain, callers, bytes);
                ratios.Add(await MeasureAsync(tls, callers, bytes) / without);
                output.WriteLine($"{callers} callers, {bytes} bytes: {without:F0} calls/s without TLS, ratio {ratios[^1]:F2}");
            }

            output.WriteLine($"median: {ratios.Skip(WarmUpRounds).Order().ElementAt((Rounds - WarmUpRounds) / 2):F2}");
        }

        await Task.WhenAll(tls.StopAsync(), plain.StopAsync());
        await Task.WhenAll(tlsSilo.StopAsync(), plainSilo.StopAsync());
    }

    private static async Task<double> MeasureAsync(IHost client, int callers, int bytes)
    {
        var grains = client.Services.GetRequiredService<IGrainFactory>();
        var payload = new byte[bytes];
        var watch = Stopwatch.StartNew();
        var calls = await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            var grain = grains.GetGrain<ICounterGrain>($"{caller}");
            var count = 0;
            for (; watch.Elapsed < Turn; count++)
            {
                Assert.Equal(bytes, await grain.CountAsync(payload));
            }

            return count;
        }));
        return calls.Sum() / watch.Elapsed.TotalSeconds;
    }

    private static async Task<IHost> StartAsync(HostApplicationBuilder builder)
    {
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
