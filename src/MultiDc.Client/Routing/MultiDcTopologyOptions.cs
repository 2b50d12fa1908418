using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing;

/// <summary>The datacenters of the system, and the one of this process. Silos and clients share these options.</summary>
public class MultiDcTopologyOptions
{
    internal const string DefaultClusterId = "multidc";

    /// <summary>
    /// The name of the whole system, including all its datacenters. Silos reject stores and datacenters that belong to another system. A
    /// client that keeps the default accepts any system. Default: <c>multidc</c>.
    /// </summary>
    public string ClusterId { get; set; } = DefaultClusterId;

    /// <summary>The datacenter of this process. It must be one of <see cref="Datacenters"/>. No default.</summary>
    public string Datacenter { get; set; } = "";

    /// <summary>
    /// The list of all datacenters, which must be the same on every silo. To survive the loss of one, use an odd number of at least three.
    /// One of three may be a <see cref="DatacenterOptions.Witness"/>. A client needs only one, which forwards requests for the others. No
    /// default.
    /// </summary>
    public IList<DatacenterOptions> Datacenters { get; init; } = [];

    /// <summary>How the connections to the other datacenters are checked.</summary>
    public LinkOptions Links { get; init; } = new();

    /// <summary>How connections are encrypted, and who may connect. Default: no TLS, which keeps a silo on loopback addresses.</summary>
    public TlsSettings Tls { get; init; } = new();
}

/// <summary>One datacenter.</summary>
public sealed class DatacenterOptions
{
    /// <summary>Its name: 1 to 63 characters of a-z, 0-9 and <c>-</c>. It begins with a letter. No default.</summary>
    public string Name { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The gateways of the datacenter's own Orleans cluster, as <c>host:port</c>. NAT may translate the address and the port. Empty
    /// (the default): its silos belong to this process's own Orleans cluster.
    /// </summary>
    public IList<string> Gateways { get; init; } = [];

    /// <summary>
    /// True if the datacenter is a witness. Its replicas vote, and log the ids of entries, but hold no data and never lead. All silos must
    /// agree on this, and it cannot be changed: a silo with another setting does not start, or does not open its replicas. Clients need not
    /// set it. Default: false.
    /// </summary>
    public bool Witness { get; set; }

    /// <summary>The Orleans <c>ClusterId</c> of its cluster. Default: the datacenter's name.</summary>
    public string? OrleansClusterId { get; set => field = value is "" ? null : value; }

    /// <summary>The Orleans <c>ServiceId</c> of its cluster. Default: <see cref="MultiDcTopologyOptions.ClusterId"/>.</summary>
    public string? OrleansServiceId { get; set => field = value is "" ? null : value; }
}
