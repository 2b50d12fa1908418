using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using Orleans.Configuration;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Checks the silo's addresses, ports and cluster id, which are options of Orleans, before Orleans starts the silo and before its store is
/// opened. The options of MultiDc are checked earlier, by <see cref="SiloSettings"/>.
/// </summary>
internal sealed partial class SiloValidator(
    SiloSettings settings, IOptions<EndpointOptions> endpoints, IOptions<ClusterOptions> cluster, OpenPorts ports,
    ILogger<SiloValidator> logger, IConfiguration? configuration = null)
    : IConfigurationValidator
{
    public void ValidateConfiguration()
    {
        // UseMultiDc has not seen a source that was added later, and AddOrleans has shown it none at all.
        SiloSettings.RequireNoOtherSystem(configuration);
        foreach (var setting in settings.DoubtfulSettings)
        {
            Client.Hosting.ClientSettings.LogDoubtful(logger, setting.Warning);
        }

        // Trimming the key would lock an upgraded silo out of a system in which all keys have the same white space.
        if (settings.Options.SiloKey != settings.Options.SiloKey.Trim().TrimStart('\uFEFF'))
        {
            LogPaddedKey(logger);
        }

        if (settings.IsForDevelopment)
        {
            RequireLoopback(endpoints.Value.AdvertisedIPAddress);
            LogForDevelopment(logger, settings.Options.Datacenter, settings.Options.DataFolder);
        }

        ports.RequireSecurity();
        if (settings.Options.Insecure)
        {
            LogInsecure(logger, SecurityRules.DescribeInsecure(settings.Options));
        }

        foreach (var endpoint in ports.Endpoints)
        {
            RequireFree(endpoint);
        }

        var datacenter = settings.Options.Datacenters.First(datacenter => datacenter.Name == settings.Options.Datacenter);
        var expected = datacenter.OrleansClusterId ?? datacenter.Name;
        if (settings.Options.Datacenters.Any(static each => each.Gateways.Count > 0) && cluster.Value.ClusterId != expected)
        {
            LogOtherClusterId(logger, cluster.Value.ClusterId, datacenter.Name, expected);
        }
    }

    private static void RequireLoopback(IPAddress address)
    {
        if (!IPAddress.IsLoopback(address))
        {
            throw new OptionsValidationException("MultiDc", typeof(MultiDcOptions), [
                "MultiDc is not configured, and would run for development on this machine only. "
                + $"But the silo's address is {address}. Set Datacenter, Datacenters and DataFolder, or use UseLocalhostClustering"]);
        }
    }

    /// <exception cref="PortUnusableException">The port is in use, or cannot be opened.</exception>
    public static void RequireFree(IPEndPoint endpoint)
    {
        if (ListeningPort.Try(endpoint) is { } problem)
        {
            throw new PortUnusableException(
                problem.SocketErrorCode == SocketError.AddressAlreadyInUse
                    ? $"port {endpoint.Port} of {endpoint.Address} is in use: stop the other program, or give this silo another port"
                    : $"port {endpoint.Port} of {endpoint.Address} cannot be opened: {problem.Message}",
                problem);
        }
    }

    [LoggerMessage(
        1125, LogLevel.Warning,
        "MultiDc is not configured. This silo runs for development, as the only silo of datacenter {Datacenter}. Its data is in {Folder}")]
    private static partial void LogForDevelopment(ILogger logger, string datacenter, string folder);

    [LoggerMessage(
        1815, LogLevel.Warning,
        "MultiDc:SiloKey begins or ends with white space or a byte-order mark, as often happens when it comes from a file. These "
        + "characters are part of the key, so they must be the same on all silos")]
    private static partial void LogPaddedKey(ILogger logger);

    [LoggerMessage(1130, LogLevel.Warning, "This silo is insecure: {Reason}. See docs/operate/security.md")]
    private static partial void LogInsecure(ILogger logger, string reason);

    [LoggerMessage(
        1126, LogLevel.Warning,
        "Orleans' ClusterId is {ClusterId}, but clients and other datacenters expect {Expected} for datacenter {Datacenter}. "
        + "Change ClusterOptions.ClusterId, or OrleansClusterId in Datacenters")]
    private static partial void LogOtherClusterId(ILogger logger, string clusterId, string datacenter, string expected);
}
