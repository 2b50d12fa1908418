using MultiDc.OrleansProviders;
using MultiDc.SignalR.Core;
using Orleans.Concurrency;

namespace MultiDc.SignalR.Routing;

/// <summary>Reaches the routers of all clusters. Only a silo can do that, so an Orleans client calls this grain.</summary>
[Alias("MultiDc.SignalR.IGatewayGrain"), GrainInterfaceType("multidc.signalr.gateway")]
internal interface IGatewayGrain : IGrainWithIntegerKey
{
    /// <inheritdoc cref="IApplicationClusters.Running"/>
    [Alias("ListClusters"), ResponseTimeout(Limits.CallTimeout)]
    Task<string[]> ListClustersAsync();

    /// <inheritdoc cref="IRouterGrain.PushAsync"/>
    [Alias("Push"), ResponseTimeout(Limits.CallTimeout)]
    Task<bool> PushAsync(string cluster, Batch batch);
}

/// <inheritdoc cref="IGatewayGrain"/>
[GrainType("multidc.signalr.gateway"), StatelessWorker(1), Reentrant]
internal sealed class GatewayGrain(IServiceProvider services) : Grain, IGatewayGrain
{
    private readonly Routers routers = new(services);

    public Task<string[]> ListClustersAsync() => routers.ListClustersAsync();

    public Task<bool> PushAsync(string cluster, Batch batch) => routers.PushAsync(cluster, batch);
}
