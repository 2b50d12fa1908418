using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.Tests.Silos;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>The code of docs/develop/global-grains.md and cached-reads.md, word for word. It is only compiled.</summary>
internal static class GlobalGrainsPage
{
    public static void AddGlobalSilo(HostApplicationBuilder builder)
    {
        #region A silo with global grains
        builder.UseOrleans(silo => silo
            .UseMultiDcClustering(options => options.Keyspace = "shop-cluster")   // or any other clustering provider
            .AddMultiDcGrainStorageAsDefault()
            .UseMultiDcGlobalGrains());
        #endregion
    }

    public static void AddGlobalClient(HostApplicationBuilder builder)
    {
        #region Its client
        builder.UseOrleansClient(client => client
            .UseMultiDcClustering(options => options.Keyspace = "shop-cluster")
            .UseMultiDcGlobalGrains());
        #endregion
    }

    public static void FollowCallers(ISiloBuilder silo)
    {
        #region Following
        silo.UseMultiDcGlobalGrains(options => options.FollowCallers = true);
        #endregion
    }

    public static void CheckCachedReads(ISiloBuilder silo)
    {
        #region Checking
        silo.UseMultiDcGlobalGrains(options => options.CheckCachedReads = true);
        #endregion
    }

    public static void SkipFilter(ISiloBuilder silo)
    {
        #region Skipping
        silo.AddIncomingGrainCallFilter<TenantFilter>()
            .UseMultiDcGlobalGrains(options => options.SkippableFilters.Add(typeof(TenantFilter)));
        #endregion
    }

    public static async Task TestGlobalGrainsAsync()
    {
        #region Their test
        await using var cluster = await MultiDcTestCluster.StartAsync();
        var shop = await cluster.StartApplicationAsync("shop");   // a cluster in each datacenter
        await shop.GrainsIn("dc1").GetGrain<ICartGrain>("ann").AddAsync("tea");
        await cluster.KillAsync("dc1");
        Assert.Equal(2, await shop.GrainsIn("dc2").GetGrain<ICartGrain>("ann").AddAsync("milk"));
        #endregion
    }

    private sealed class TenantFilter : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => context.Invoke();
    }
}
