using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using MultiDc.Server.Hosting;
using Orleans.Hosting;

namespace Examples;

internal static class ProviderExamples
{
    public static void Clustering(WebApplicationBuilder builder)
    {
        #region Clustering
        // First run: multidc keyspace create shop-cluster --purpose membership
        builder.UseOrleans(silo => silo.UseMultiDcClustering(options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void ClientClustering(WebApplicationBuilder builder)
    {
        #region ClientClustering
        builder.UseOrleansClient(client => client.UseMultiDcClustering(options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void GlobalGrains(WebApplicationBuilder builder)
    {
        #region GlobalGrains
        builder.UseOrleans(silo => silo
            .UseMultiDcClustering(options => options.Keyspace = "shop-cluster")   // or any other clustering provider
            .AddMultiDcGrainStorageAsDefault()
            .UseMultiDcGlobalGrains());
        #endregion
    }

    public static void ClientGlobalGrains(WebApplicationBuilder builder)
    {
        #region ClientGlobalGrains
        builder.UseOrleansClient(client => client.UseLocalhostClustering().UseMultiDcGlobalGrains());
        #endregion
    }

    public static void DefaultDirectory(WebApplicationBuilder builder)
    {
        #region DefaultDirectory
        builder.UseOrleans(silo => silo.UseMultiDcGrainDirectoryAsDefault(options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void NamedDirectory(WebApplicationBuilder builder)
    {
        #region NamedDirectory
        // For grain classes with [GrainDirectory("carts")].
        builder.UseOrleans(silo => silo.AddMultiDcGrainDirectory("carts", options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void DefaultStorage(WebApplicationBuilder builder)
    {
        #region DefaultStorage
        builder.UseOrleans(silo => silo.UseLocalhostClustering().UseMultiDc().AddMultiDcGrainStorageAsDefault());
        #endregion
    }

    public static void NamedStorage(WebApplicationBuilder builder)
    {
        #region NamedStorage
        // For state with [PersistentState("cart", "carts")]. First run: multidc keyspace create shop-state
        builder.UseOrleans(silo => silo.AddMultiDcGrainStorage("carts", options => options.Keyspace = "shop-state"));
        #endregion
    }

    public static void Reminders(WebApplicationBuilder builder)
    {
        #region Reminders
        builder.UseOrleans(silo => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService());
        #endregion
    }

    public static void Startup(WebApplicationBuilder builder)
    {
        #region Startup
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering()
            .UseMultiDc()
            .AddMultiDcGrainStorageAsDefault()
            .WaitForMultiDc());
        #endregion
    }

    public static void Streams(WebApplicationBuilder builder)
    {
        #region Streams
        builder.UseOrleans(silo => silo
            .AddMultiDcGrainStorageAsDefault()
            .AddMultiDcStreams("events", options => options.Retention = TimeSpan.FromHours(6)));
        #endregion
    }

    public static void ClientStreams(WebApplicationBuilder builder)
    {
        #region ClientStreams
        builder.UseOrleansClient(client => client.UseLocalhostClustering().AddMultiDcStreams("events"));
        #endregion
    }
}
