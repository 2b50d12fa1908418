using Aspire.Hosting;

namespace Examples;

internal static class AspireExamples
{
    public static void AppHost(IDistributedApplicationBuilder builder)
    {
        #region AppHost
        var multidc = builder.AddMultiDc(datacenters: 3);
        builder.AddDotnetProject("shop", "../Shop/Shop.csproj").WithReference(multidc).WaitFor(multidc);
        #endregion
    }

    public static void ClusterInEachDatacenter(IDistributedApplicationBuilder builder)
    {
        #region ClusterInEachDatacenter
        var multidc = builder.AddMultiDc(datacenters: 3);
        foreach (var datacenter in multidc.Resource.Datacenters)
        {
            builder.AddDotnetProject($"shop-{datacenter}", "../Shop/Shop.csproj", project => project.ExcludeLaunchProfile = true)
                .WithHttpEndpoint()
                .WithMultiDcDatacenter(multidc, datacenter);
        }
        #endregion
    }
}
