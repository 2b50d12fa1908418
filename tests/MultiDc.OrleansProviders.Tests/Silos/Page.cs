using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Server.Hosting;

namespace MultiDc.OrleansProviders.Tests.Silos;

/// <summary>The code of docs/develop/orleans.md and the last block of migration.md, word for word.</summary>
internal static class Page
{
    public static string Text { get; } = Repository.Read("docs/develop/orleans.md");

    /// <summary>The page's blocks of JSON, one over the other, and then these settings.</summary>
    public static IConfiguration Settings(int blocks, params string[] settings)
    {
        var builder = new ConfigurationBuilder();
        foreach (var block in Markdown.Blocks(Text, "json").Take(blocks))
        {
            builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(block)));
        }

        return builder.AddCommandLine(settings).Build();
    }

    public static void Develop(HostApplicationBuilder builder)
    {
        #region The development silo
        builder.UseOrleans(silo => silo.UseLocalhostClustering().UseMultiDc().AddMultiDcGrainStorageAsDefault());
        #endregion
    }

    public static void Connect(HostApplicationBuilder builder)
    {
        #region A silo that connects
        builder.UseOrleans(silo => silo
            .UseMultiDcClustering(options => options.Keyspace = "shop-cluster")
            .AddMultiDcGrainStorageAsDefault()
            .UseMultiDcReminderService()
            .UseMultiDcGrainDirectoryAsDefault(options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void ConnectClient(HostApplicationBuilder builder)
    {
        #region Its client
        builder.UseOrleansClient(client => client.UseMultiDcClustering(options => options.Keyspace = "shop-cluster"));
        #endregion
    }

    public static void AddStreams(ISiloBuilder silo)
    {
        #region Streams
        silo.AddMemoryStreams("events").AddMultiDcGrainStorage("PubSubStore");
        #endregion
    }

    public static void Wait(ISiloBuilder silo)
    {
        #region Startup tasks
        silo.WaitForMultiDc();
        #endregion
    }

    public static async Task<GrainStateCopyResult> CopyTheRestAsync(IServiceProvider services, IGrainFactory grains, string[] customers)
    {
        #region The copy
        var ids = customers.Select(customer => grains.GetGrain<ICartGrain>(customer).GetGrainId());
        var result = await services.CopyGrainStateToMultiDcAsync<List<string>>(from: "former", to: "Default", stateName: "cart", ids);
        #endregion
        return result;
    }
}

#region The grain
public interface ICartGrain : IGrainWithStringKey
{
    Task<int> AddAsync(string item);
}

public sealed class CartGrain([PersistentState("cart")] IPersistentState<List<string>> cart) : Grain, ICartGrain
{
    public async Task<int> AddAsync(string item)
    {
        cart.State.Add(item);
        await cart.WriteStateAsync();   // returns when a majority of datacenters has it on disk
        return cart.State.Count;
    }
}
#endregion
