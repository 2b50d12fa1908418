using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.Server.Hosting;
using Orleans.Configuration;

namespace MultiDc.Server.Diagnostics;

/// <summary>Finds out whether strangers on the network can use this silo.</summary>
internal sealed class OpenPorts(IOptions<MultiDcOptions> options, IOptions<EndpointOptions> endpoints)
{
    /// <summary>Why they can. Null if they cannot: only this machine reaches the silo, or everybody needs a certificate.</summary>
    public string? Describe()
    {
        var (own, tls) = (endpoints.Value, options.Value.Tls);
        IPAddress?[] addresses = [own.SiloListeningEndpoint?.Address, own.GatewayListeningEndpoint?.Address];
        var open = addresses.Select(address => address ?? own.AdvertisedIPAddress)
            .FirstOrDefault(static each => each is not null && !IPAddress.IsLoopback(each));
        return open is null || !tls.TakesPlain ? null
            : $"whoever reaches {open} can read, write and drop everything, because "
                + (tls.IsOn ? $"connections without TLS are accepted (Tls:Mode is {tls.Mode})" : "TLS is off");
    }
}
