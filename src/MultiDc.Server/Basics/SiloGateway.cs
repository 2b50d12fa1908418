using System.Net;

namespace MultiDc.Server.Basics;

/// <summary>The gateway that a silo advertises. In another network, its address may lead to any machine, or to none.</summary>
/// <param name="Silo">The silo. Its generation distinguishes it from other processes with the same address.</param>
/// <param name="Port">The port of its gateway.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloGateway")]
internal sealed record SiloGateway([property: Id(0)] SiloAddress Silo, [property: Id(1)] int Port)
{
    public IPEndPoint Endpoint => new(Silo.Endpoint.Address, Port);
}
