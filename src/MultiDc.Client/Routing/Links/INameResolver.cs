using System.Net;

namespace MultiDc.Routing.Links;

/// <summary>Finds the addresses of gateways that are listed by name.</summary>
internal interface INameResolver
{
    /// <summary>Returns the current addresses of a name.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">The name does not exist, or no name server answers.</exception>
    Task<IPAddress[]> ResolveAsync(string name);
}

/// <summary>Uses the operating system.</summary>
internal sealed class MachineNameResolver : INameResolver
{
    public static readonly MachineNameResolver Instance = new();

    public Task<IPAddress[]> ResolveAsync(string name) => Dns.GetHostAddressesAsync(name);
}
