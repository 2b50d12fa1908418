using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Ports;

/// <summary>Keeps an application's silo off the ports of others. Orleans would share such a port, and take over its connections.</summary>
internal static partial class PortConflicts
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    /// <exception cref="OrleansConfigurationException">The port is in use, or belongs to MultiDc.</exception>
    public static async Task RequireNoneAsync(IServiceProvider services, IPEndPoint endpoint)
    {
        // A silo that hosts MultiDc checks its ports itself, and its gateway is MultiDc's.
        if (services.HostsMultiDc())
        {
            return;
        }

        // MultiDc's silo may be down now, and could not start again.
        var logger = services.GetRequiredService<ILogger<ApplicationConnections>>();
        foreach (var gateway in LocalGatewaysOf(services))
        {
            if (await IsServedByAsync(gateway, endpoint, logger).ConfigureAwait(false))
            {
                throw Refuse(services, endpoint, $"is MultiDc's gateway {gateway}");
            }
        }

        if (ListeningPort.Try(endpoint) is { SocketErrorCode: SocketError.AddressAlreadyInUse })
        {
            throw Refuse(services, endpoint, "is in use by another program, such as a MultiDc silo");
        }
    }

    private static IEnumerable<string> LocalGatewaysOf(IServiceProvider services) =>
        services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>()
            .Select(provider => new ProviderConnection(services, provider.Options).Client.Links).OfType<IDatacenterLinks>()
            .SelectMany(static links => links.TryGetLink(links.Local, out var link) ? link.Gateways : []).Distinct();

    private static async Task<bool> IsServedByAsync(string gateway, IPEndPoint endpoint, ILogger logger)
    {
        if (!TopologyValidation.TryParseGateway(gateway, out var host, out var port) || port != endpoint.Port)
        {
            return false;
        }

        try
        {
            var addresses = await MachineNameResolver.Instance.ResolveAsync(host).WaitAsync(LookupTimeout).ConfigureAwait(false);
            var isWildcard = endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any);
            return isWildcard ? addresses.Any(IsOfThisMachine) : addresses.Contains(endpoint.Address);
        }
        catch (Exception exception) when (exception is SocketException or TimeoutException)
        {
            // The application must be able to start while the local datacenter's name is gone.
            LogUnresolved(logger, gateway, exception.Message);
            return false;
        }
    }

    private static bool IsOfThisMachine(IPAddress address) => IPAddress.IsLoopback(address) || NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(static one => one.GetIPProperties().UnicastAddresses).Any(own => own.Address.Equals(address));

    private static OrleansConfigurationException Refuse(IServiceProvider services, IPEndPoint endpoint, string problem)
    {
        var own = services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        var setting = endpoint.Port == (own.SiloListeningEndpoint?.Port ?? own.SiloPort) ? nameof(own.SiloPort) : nameof(own.GatewayPort);
        return new($"Port {endpoint.Port} of {endpoint.Address} {problem}. Give this silo another port in Orleans:Endpoints:{setting}.");
    }

    [LoggerMessage(6382, LogLevel.Debug, "The silo cannot tell whether MultiDc's gateway {Gateway} is on this machine: {Reason}")]
    private static partial void LogUnresolved(ILogger logger, string gateway, string reason);
}
