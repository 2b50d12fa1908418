using Aspire.Hosting;

namespace Examples;

internal static class AspireExamples
{
    public static void AppHost(IDistributedApplicationBuilder builder)
    {
        #region AppHost
        var multidc = builder.AddMultiDc(datacenters: 3);
        builder.AddProject("shop", "../Shop/Shop.csproj").WithReference(multidc).WaitFor(multidc);
        #endregion
    }
}
