using System.Net;
using Microsoft.Extensions.Configuration;
using MultiDc.Testing;
using Orleans.Configuration;
using Orleans.Streams;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Builds the hosts of applications, without the configuration of the machine that runs the tests.</summary>
internal static class Hosts
{
    public static HostApplicationBuilder Begin(IConfiguration? system, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Production });
        builder.Configuration.AddConfiguration(system ?? new ConfigurationBuilder().Build()).AddCommandLine(settings);
        builder.Services.AddSingleton(new Deliveries());
        builder.Services.Configure<EndpointOptions>(static endpoints =>
        {
            endpoints.AdvertisedIPAddress = IPAddress.Loopback;
            endpoints.SiloPort = TestPorts.Next();
            endpoints.GatewayPort = TestPorts.Next();
        });
        return builder;
    }

    public static IHost Silo(string name, IConfiguration? system, params string[] settings)
    {
        var builder = Begin(system, settings);
        builder.UseOrleans(silo => silo.UseMultiDcApplication(name));
        return builder.Build();
    }

    public static ICartGrain Cart(this IHost host) => host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICartGrain>("ann");

    public static Task GiveAsync(this IHost host, string item) => host.Services.GetRequiredService<IClusterClient>()
        .GetStreamProvider("events").GetStream<string>(CartGrain.Gifts, "ann").OnNextAsync(item);
}
