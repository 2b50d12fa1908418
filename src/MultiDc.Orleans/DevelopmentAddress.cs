using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using Orleans.Configuration;

namespace MultiDc.OrleansApplications;

/// <summary>
/// Keeps a silo that uses a development system on this machine. Orleans would choose the machine's network address, and without a
/// certificate, anyone could call the grains there.
/// </summary>
internal sealed class DevelopmentAddress(IServiceProvider services, IConfiguration configuration, IHostEnvironment environment)
    : IPostConfigureOptions<EndpointOptions>
{
    // A development system has Orleans' default gateway port on this address. Clients find this one in the membership table.
    private const int GatewayPort = 31111;

    public void PostConfigure(string? name, EndpointOptions options)
    {
        var hasAddress = options.AdvertisedIPAddress is not null || options.SiloListeningEndpoint is not null
            || options.GatewayListeningEndpoint is not null;

        // Elsewhere, a loopback gateway can be a proxy, and the application's silos can be on several machines.
        var isDevelopment = environment.IsDevelopment() || !LocalDatacenter.IsSystemNamed(configuration);
        if (hasAddress || !isDevelopment || !LocalDatacenter.GatewaysOf(services.GetMultiDcClient()).All(LocalDatacenter.IsLoopback))
        {
            return;
        }

        options.AdvertisedIPAddress = IPAddress.Loopback;
        if (options.GatewayPort == EndpointOptions.DEFAULT_GATEWAY_PORT)
        {
            options.GatewayPort = GatewayPort;
        }
    }
}
