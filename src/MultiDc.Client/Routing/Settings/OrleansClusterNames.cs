using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace MultiDc.Routing.Settings;

/// <summary>
/// The names that other datacenters expect for this process's Orleans cluster. Orleans names every cluster <c>default</c>, and a gateway
/// refuses callers that expect another name. So an application that does not name its cluster gets these names.
/// </summary>
/// <param name="ClusterId">Orleans' <see cref="ClusterOptions.ClusterId"/>.</param>
/// <param name="ServiceId">Orleans' <see cref="ClusterOptions.ServiceId"/>.</param>
internal sealed record OrleansClusterNames(string ClusterId, string ServiceId)
{
    /// <summary>An object of its own, so that a silo can tell it from the same text that the application has set.</summary>
    public string ServiceId { get; } = new(ServiceId.AsSpan());

    /// <summary>
    /// The names from the options. Null if the cluster keeps its name, because no other datacenter connects through a gateway. Such a
    /// system works under any name. During an upgrade its silos must still find those of the previous release.
    /// </summary>
    public static OrleansClusterNames? Of(MultiDcTopologyOptions options)
    {
        var own = options.Datacenters.First(datacenter => datacenter.Name == options.Datacenter);
        var others = options.Datacenters.Where(datacenter => datacenter != own).ToArray();
        if (!others.Any(static datacenter => datacenter.Gateways.Count > 0))
        {
            return null;
        }

        // A datacenter without gateways shares this cluster, so the cluster cannot have the names of both. And an application that sets the
        // names of other clusters also knows that of its own.
        var isNamedLikeItsDatacenter = others.All(static datacenter => datacenter is { Gateways.Count: > 0, OrleansClusterId: null });
        var clusterId = own.OrleansClusterId ?? (isNamedLikeItsDatacenter ? own.Name : ClusterOptions.DefaultClusterId);
        return clusterId == ClusterOptions.DefaultClusterId ? null : new(clusterId, own.OrleansServiceId ?? options.ClusterId);
    }

    /// <summary>Sets these names, unless the application names the cluster, before or after this call.</summary>
    public void AddTo(IServiceCollection services)
    {
        // The same text as Orleans' default, but another object. So it shows whether the application has set the same text itself.
        var unset = new string(ClusterOptions.DefaultClusterId.AsSpan());
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<ClusterOptions>>(
            new ConfigureOptions<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (unset, unset))));
        services.PostConfigure<ClusterOptions>(cluster =>
        {
            if (!ReferenceEquals(cluster.ClusterId, unset))
            {
                // Keep the service's name too, because Orleans stores grains and members under it.
                return;
            }

            cluster.ClusterId = ClusterId;
            cluster.ServiceId = ReferenceEquals(cluster.ServiceId, unset) ? ServiceId : cluster.ServiceId;
        });
    }
}
