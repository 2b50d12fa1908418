using MultiDc.Consul.Services;

namespace MultiDc.Consul.Http;

/// <summary>In Consul, each host has an agent. A gateway stands for all of them, and tells hosts apart by their addresses.</summary>
internal sealed class Agent(Datacenters datacenters, MultiDcConsulOptions options)
{
    private const string Loopback = "127.0.0.1";

    private static readonly string[] Loopbacks = [Loopback, "::1", "localhost"];

    private readonly string? machine = options.HostAddress is { } address && !NodeScope.IsLoopback(address) ? address : null;

    /// <summary>The gateway's name, which stays over a restart. Null until its server listens.</summary>
    public string? Name { get; set; }

    /// <summary>The address of the visitor's host.</summary>
    public string AddressOf(ConsulRequest request) =>
        Loopbacks.Contains(request.RemoteAddress) ? machine ?? Loopback : request.RemoteAddress;

    /// <param name="request">The request.</param>
    /// <param name="serviceAddress">The address that it registers. The same id at the same address is the same instance.</param>
    public NodeScope ScopeOf(ConsulRequest request, string serviceAddress = "") => new(
        Registration.OfAgent(datacenters.Local), request.Rights, options.IdsSpanDatacenter || request.RemoteAddress.Length == 0 ? null :
        [
            AddressOf(request), .. Loopbacks.Contains(request.RemoteAddress) ? Loopbacks : [],
            .. serviceAddress.Length == 0 || NodeScope.IsLoopback(serviceAddress) ? (string[])[] : [serviceAddress],
        ]);

    /// <inheritdoc cref="PlacedInstance.CanFillIn"/>
    public bool CanFillIn(PlacedInstance placed) => placed.CanFillIn(isOnNetwork: machine is not null);
}
