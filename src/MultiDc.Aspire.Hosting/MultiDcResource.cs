using MultiDc.AspireHosting;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// MultiDc for development. This resource is the silo of dc1, and the other datacenters are its children. Aspire's Orleans integration
/// takes the provider type <c>MultiDc</c> from this class's name.
/// </summary>
public sealed class MultiDcResource : ExecutableResource, IResourceWithConnectionString
{
    private readonly Func<string, ReferenceExpression> connectionStringIn;
    private readonly List<Datacenter> datacenters = [];

    internal MultiDcResource(string name, string command, string folder, Ports ports, Func<string, ReferenceExpression> connectionStringIn)
        : base(name, command, folder)
    {
        this.connectionStringIn = connectionStringIn;
        Ports = ports;
    }

    /// <summary>
    /// Names the gateways of all datacenters, so applications go on when one is stopped. When you publish, it is a parameter instead.
    /// </summary>
    public ReferenceExpression ConnectionStringExpression => ConnectionStringIn("dc1");

    /// <summary>The names of the datacenters: <c>dc1</c>, or <c>dc1</c> to <c>dc3</c>.</summary>
    public IReadOnlyList<string> Datacenters => [.. datacenters.Select(static datacenter => datacenter.Name)];

    internal Ports Ports { get; }

    internal ReferenceExpression ConnectionStringIn(string datacenter) => connectionStringIn(datacenter);

    internal void Add(Datacenter datacenter) => datacenters.Add(datacenter);

    internal Datacenter? Find(string name) => datacenters.Find(datacenter => datacenter.Name == name);

    internal Datacenter? FindPlaceOf(IResource resource) => datacenters.Find(datacenter => datacenter.Contains(resource));
}
