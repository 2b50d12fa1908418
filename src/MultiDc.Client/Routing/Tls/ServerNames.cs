namespace MultiDc.Routing.Tls;

/// <summary>
/// The DNS names in the certificates of silos. All silos of a datacenter have the same one, so certificates need no addresses, and a name
/// tells to which datacenter its owner belongs. Nobody looks these names up.
/// </summary>
/// <param name="pattern">The name, with <see cref="Placeholder"/> for the datacenter.</param>
internal sealed class ServerNames(string pattern)
{
    /// <summary>Stands for the name of the datacenter.</summary>
    public const string Placeholder = "{datacenter}";

    /// <summary>The names in the certificates that <c>multidc certs</c> creates.</summary>
    public const string DefaultPattern = $"{Placeholder}.dc.multidc";

    public static readonly ServerNames Default = new(DefaultPattern);

    /// <summary>The names of all silos in the Orleans cluster of a datacenter. Several datacenters can share one.</summary>
    /// <param name="options">A valid topology.</param>
    /// <param name="datacenter">The datacenter. Its name comes first. It need not be in the options.</param>
    public static IReadOnlyList<string> InClusterOf(MultiDcTopologyOptions options, DatacenterOptions datacenter)
    {
        var names = new ServerNames(options.Tls.ServerName);
        var local = LocalIn(options);
        return [.. options.Datacenters.Where(each => ClusterOf(each) == ClusterOf(datacenter)).Prepend(datacenter)
            .Select(each => names.Of(each.Name)).Distinct()];

        // A datacenter without gateways belongs to the cluster of this process.
        string ClusterOf(DatacenterOptions each) =>
            each.OrleansClusterId ?? (each.Gateways.Count > 0 ? each.Name : local.OrleansClusterId ?? local.Name);
    }

    /// <summary>The datacenter of this process.</summary>
    public static DatacenterOptions LocalIn(MultiDcTopologyOptions options) =>
        options.Datacenters.First(each => each.Name == options.Datacenter);

    /// <summary>The name of the silos of a datacenter.</summary>
    public string Of(string datacenter) => pattern.Replace(Placeholder, datacenter, StringComparison.Ordinal);
}
