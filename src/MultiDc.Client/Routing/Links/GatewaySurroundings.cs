using Microsoft.Extensions.Logging;
using MultiDc.Routing.Compact;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing.Links;

/// <summary>The settings and services that all gateways of a process share.</summary>
/// <param name="ClusterId">The name of the system. Null: accept any system.</param>
/// <param name="ServiceId">The Orleans service id, unless a datacenter has its own.</param>
/// <param name="Options">The options of the connections.</param>
/// <param name="Time">The clock.</param>
/// <param name="Metrics">The metrics of the gateways.</param>
/// <param name="Loggers">The application's.</param>
/// <param name="Names">Looks names up.</param>
internal sealed record GatewaySurroundings(
    string? ClusterId,
    string ServiceId,
    LinkOptions Options,
    TimeProvider Time,
    LinkMetrics Metrics,
    ILoggerFactory Loggers,
    INameResolver Names)
{
    /// <summary>True if this process is a client. With every ping, a client asks which datacenters the gateway can reach.</summary>
    public bool IsClient { get; init; }

    /// <summary>Shared by all connections of a client. Null in a silo, whose replicas reject other systems themselves.</summary>
    public ChosenSystem? System { get; init; }

    /// <summary>True for a further connection to a gateway. The gauges show only the first one.</summary>
    public bool IsLane { get; init; }

    /// <summary>True if the client dials only once, so that every call goes to the peer that its owner has verified.</summary>
    public bool DialsOnce { get; init; }

    /// <summary>For the connection of bulk calls: the ordinary connection to the same gateway. Otherwise null.</summary>
    public GatewayClient? BulkOf { get; init; }

    /// <summary>The datacenter of this process. Only the gateways of others get a <see cref="CompactConnection"/>.</summary>
    public string? LocalDatacenter { get; init; }

    /// <summary>Finds the protocol's own bytes in the calls of a silo. Null in a client.</summary>
    public BodyRule? Bodies { get; init; }

    /// <summary>Encrypts the connections. Null: nobody does.</summary>
    public ConnectionSecurity? Security { get; init; }

    /// <summary>Detects CPU starvation. Null in clients.</summary>
    public CpuPressure? Cpu { get; init; }
}
