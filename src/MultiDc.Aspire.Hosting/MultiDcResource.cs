namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// MultiDc for development. This resource is the silo of dc1, and the other datacenters are its children. Aspire's Orleans integration
/// takes the provider type <c>MultiDc</c> from this class's name.
/// </summary>
public sealed class MultiDcResource : ExecutableResource, IResourceWithConnectionString
{
    private readonly string connectionString;

    internal MultiDcResource(string name, string command, string folder, string connectionString)
        : base(name, command, folder) => this.connectionString = connectionString;

    /// <summary>Names the gateways of all datacenters, so applications go on when one is stopped.</summary>
    public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{connectionString}");
}
