namespace MultiDc.OrleansApplications.Tests;

/// <summary>Code of docs/develop/orleans.md, word for word.</summary>
internal static class OrleansPage
{
    public static void NameProviders(HostApplicationBuilder builder)
    {
        #region Named providers
        builder.UseOrleans(silo => silo.AddMultiDcGrainStorage("carts").AddMultiDcStreams("orders").UseMultiDcApplication("shop"));
        #endregion
    }
}
