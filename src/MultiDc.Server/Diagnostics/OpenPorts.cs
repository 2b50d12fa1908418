using System.Net;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using Orleans.Configuration;

namespace MultiDc.Server.Diagnostics;

/// <summary>Knows whether other machines can reach the silo's Orleans ports, and requires that these are secured.</summary>
internal sealed class OpenPorts(IOptions<MultiDcOptions> options, IOptions<EndpointOptions> endpoints)
{
    /// <summary>The endpoints of the silo port and, if the silo has one, of its gateway.</summary>
    public IEnumerable<IPEndPoint> Endpoints
    {
        get
        {
            var own = endpoints.Value;
            yield return own.SiloListeningEndpoint ?? new(own.AdvertisedIPAddress, own.SiloPort);
            if (own.GatewayListeningEndpoint is not null || own.GatewayPort != 0)
            {
                yield return own.GatewayListeningEndpoint ?? new(own.AdvertisedIPAddress, own.GatewayPort);
            }
        }
    }

    /// <summary>An address at which other machines can reach the silo. Null if it listens only on loopback addresses.</summary>
    public IPAddress? NetworkAddress =>
        Endpoints.Select(static one => one.Address).FirstOrDefault(static one => !IPAddress.IsLoopback(one));

    /// <exception cref="OptionsValidationException">The silo must not listen on its addresses.</exception>
    public void RequireSecurity()
    {
        if (NetworkAddress is not { } address)
        {
            return;
        }

        var silo = options.Value;
        if (SecurityRules.FindProblemsOfPort(silo, address, "Orleans' EndpointOptions").FirstOrDefault() is { } problem)
        {
            throw Refuse(problem);
        }

        if (silo.Tls.TakesPlain && silo.Access.Mode != AccessMode.Off)
        {
            throw Refuse($"Access:Mode {silo.Access.Mode} needs TLS on all connections, or whoever reaches {address} could read tickets");
        }
    }

    private static OptionsValidationException Refuse(string problem) =>
        new("MultiDc", typeof(MultiDcOptions), [$"MultiDc options: {problem}"]);
}
