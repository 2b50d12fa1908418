using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using Orleans.Configuration;

namespace MultiDc.OrleansApplications;

/// <summary>Gives the relay a port that a firewall rule can name. It follows the silo port, which is already unique on a machine.</summary>
internal sealed class RelayDefaults(ApplicationSettings settings, IOptions<EndpointOptions> endpoints)
    : IPostConfigureOptions<MultiDcGlobalGrainOptions>
{
    private const int PortOffset = 1000;

    public void PostConfigure(string? name, MultiDcGlobalGrainOptions options)
    {
        if (settings.Options.AdvertisedRelayEndpoint is { Length: > 0 } advertised)
        {
            options.AdvertisedRelayEndpoint ??= IPEndPoint.Parse(advertised);
        }

        var silo = endpoints.Value;
        if (options.RelayEndpoint is null && (settings.Options.RelayPort ?? ChoosePort(silo)) is { } port)
        {
            options.RelayEndpoint = new(silo.SiloListeningEndpoint?.Address ?? silo.AdvertisedIPAddress, port);
            options.AdvertisedRelayEndpoint ??= new(silo.AdvertisedIPAddress, port);
        }
    }

    // No firewall stands before a loopback address, and tools such as Aspire assign its ports at random.
    private static int? ChoosePort(EndpointOptions silo)
    {
        if (IPAddress.IsLoopback(silo.AdvertisedIPAddress))
        {
            return null;
        }

        return silo.SiloPort + PortOffset <= IPEndPoint.MaxPort ? silo.SiloPort + PortOffset : silo.SiloPort - PortOffset;
    }
}
