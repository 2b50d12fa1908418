using System.Net;
using System.Net.Sockets;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing.Links;

/// <summary>A port of a silo, for a caller who blocks a thread of its own. Orleans' connections need the thread pool.</summary>
/// <param name="Endpoint">The port.</param>
/// <param name="ClusterId">The system that is expected there.</param>
/// <param name="Datacenter">Whose silo it is. Null: it is in this process's own Orleans cluster.</param>
/// <param name="Security">Encrypts the connection. Null: nobody does.</param>
internal sealed record DirectWay(IPEndPoint Endpoint, string ClusterId, DatacenterOptions? Datacenter, ConnectionSecurity? Security)
{
    /// <summary>Connects the socket. Dispose of it to end the wait.</summary>
    public Stream Open(Socket socket)
    {
        socket.Connect(Endpoint);
        var plain = new NetworkStream(socket);
        return Security?.EncryptBlocking(plain, Datacenter) ?? plain;
    }
}

/// <summary>The other silos of this process's own Orleans cluster. The options do not list them.</summary>
/// <param name="Find">Returns a port of each, without waiting.</param>
internal sealed record OwnSilos(Func<IEnumerable<IPEndPoint>> Find);
