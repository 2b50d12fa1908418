using System.Net;
using System.Net.Sockets;
using MultiDc.CommandLine;
using MultiDc.Host.Silo;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Running;

/// <summary>Checks that the silo's ports are free. If not, the message names the setting to change.</summary>
internal static class ListeningPorts
{
    /// <exception cref="CommandException">A port is in use, or cannot be opened.</exception>
    public static void Require(SiloOptions silo)
    {
        Require(new(silo.ListensOn, silo.SiloPort), $"Silo:{nameof(SiloOptions.SiloPort)}");
        Require(new(silo.ListensOn, silo.GatewayPort), $"Silo:{nameof(SiloOptions.GatewayPort)}");
    }

    /// <exception cref="CommandException">The port is in use, or cannot be opened.</exception>
    public static void Require(IPEndPoint endpoint, string setting)
    {
        var (address, port) = (endpoint.Address, endpoint.Port);
        if (ListeningPort.Try(endpoint) is { } exception)
        {
            throw exception.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => new CommandException(
                    ExitCode.ServiceUnavailable, $"port {port} of {address} is in use: stop the other program, or name another port with {setting}", exception),
                _ => new CommandException(ExitCode.ServiceUnavailable, $"port {port} of {address} cannot be opened: {exception.Message}", exception),
            };
        }
    }
}
