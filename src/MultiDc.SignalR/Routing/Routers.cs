using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Routing;

/// <summary>Makes the backplane's grain calls, from a silo or a client. It finds grains late, as Orleans may be starting.</summary>
internal sealed class Routers
{
    private readonly IServiceProvider services;
    private readonly bool isSilo;

    public Routers(IServiceProvider services)
    {
        this.services = services;
        var registered = services.GetRequiredService<IServiceProviderIsService>();
        isSilo = registered.IsService(typeof(ILocalSiloDetails));
        if (!registered.IsService(isSilo ? typeof(IApplicationClusters) : typeof(IGrainFactory)))
        {
            throw new OrleansConfigurationException("AddSignalR().AddMultiDc() needs an Orleans application with global grains. "
                + "Call UseMultiDcApplication() or UseMultiDcGlobalGrains() in every silo and Orleans client.");
        }
    }

    private IApplicationClusters Clusters => field ??= services.GetRequiredService<IApplicationClusters>();

    private IRouterGrain Router => field ??= services.GetRequiredService<IGrainFactory>().GetGrain<IRouterGrain>(0);

    private IGatewayGrain Gateway => field ??= services.GetRequiredService<IGrainFactory>().GetGrain<IGatewayGrain>(0);

    public Task<string[]> ListClustersAsync() => isSilo ? Task.FromResult<string[]>([.. Clusters.Running]) : Gateway.ListClustersAsync();

    public Task<bool> PushAsync(string cluster, Batch batch) =>
        isSilo ? Clusters.CallAsync(cluster, Router, router => router.PushAsync(batch)) : Gateway.PushAsync(cluster, batch);

    public Task<Page> ReadAsync(Cursor cursor) => Router.ReadAsync(cursor);
}
