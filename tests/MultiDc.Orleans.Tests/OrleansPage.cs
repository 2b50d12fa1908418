using MultiDc.OrleansProviders;

namespace MultiDc.OrleansApplications.Tests;

/// <summary>Code of docs/develop/orleans.md and docs/reference/global-grains.md, word for word.</summary>
internal static class OrleansPage
{
    public static void NameProviders(HostApplicationBuilder builder)
    {
        #region Named providers
        builder.UseOrleans(silo => silo.AddMultiDcGrainStorage("carts").AddMultiDcStreams("orders").UseMultiDcApplication("shop"));
        #endregion
    }

    public static async Task<int[]> CountEverywhereAsync(IGrainFactory grains, IApplicationClusters clusters)
    {
        #region Named clusters
        var branch = grains.GetGrain<IBranchGrain>("stock");
        var answers = await Task.WhenAll(clusters.Running.Select(cluster => clusters.CallAsync(cluster, branch, one => one.CountAsync())));
        #endregion
        return answers;
    }
}
