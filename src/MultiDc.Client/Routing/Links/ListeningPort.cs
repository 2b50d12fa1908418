using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Routing.Links;

/// <summary>
/// Checks whether a silo can use a port. Orleans opens its sockets for sharing. So on Linux a second silo could start on the ports of the
/// first one, and the kernel would give connections to either.
/// </summary>
internal static class ListeningPort
{
    /// <summary>Listens on the port for a moment.</summary>
    /// <returns>The problem. Null if there is none.</returns>
    public static SocketException? Try(IPEndPoint endpoint)
    {
        using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(endpoint);
            socket.Listen(1);
            return null;
        }
        catch (SocketException exception)
        {
            return exception;
        }
    }
}

/// <summary>The silo cannot listen on a port.</summary>
internal sealed class PortUnusableException(string message, Exception inner) : AddressInUseException(message, inner)
{
    /// <summary>The message alone, because the stack trace would not help an operator.</summary>
    public override string ToString() => Message;
}
