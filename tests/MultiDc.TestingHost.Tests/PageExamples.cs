using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Hosting;

namespace MultiDc.TestingHost.Tests;

/// <summary>The code of docs/develop/testing.md, word for word.</summary>
public sealed class PageExamples
{
    [Fact]
    public async Task In_memory()
    {
        #region time
        var time = new FakeTimeProvider();
        using var multiDc = new InMemoryMultiDc(time);
        var data = multiDc.Client.Keyspace("default");

        await data.PutAsync("session/7", "Ada", new TimeToLive(TimeSpan.FromMinutes(20)));
        time.Advance(TimeSpan.FromMinutes(22));
        Assert.Null(await data.GetStringAsync("session/7"));
        #endregion

        #region faults
        multiDc.Faults.NextWrites(WriteFault.AnswerLost);
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => data.AddAsync("visits", 1));
        Assert.Equal(1, await data.GetNumberAsync("visits"));   // it has happened, so a blind retry would count twice
        #endregion
    }
}

#region grain
public interface ICartGrain : IGrainWithStringKey
{
    Task<int> AddAsync();
}

public sealed class CartGrain([PersistentState("items")] IPersistentState<int> items) : Grain, ICartGrain
{
    public async Task<int> AddAsync()
    {
        items.State++;
        await items.WriteStateAsync();
        return items.State;
    }
}
#endregion

/// <inheritdoc cref="PageExamples"/>
[Trait("Tier", "cluster")]
public sealed class PageClusterExamples
{
    [Fact]
    public async Task Three_datacenters()
    {
        #region cluster
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ConfigureSilo = silo => silo.AddMultiDcGrainStorageAsDefault(options => options.Application = "shop"),
        });
        var cart = cluster.Grains.GetGrain<ICartGrain>("ada");
        Assert.Equal(1, await cart.AddAsync());

        await cluster.TestCluster.DeactivateAsync(cart);
        await cluster.KillAsync("dc1");
        Assert.Equal(2, await cart.AddAsync());   // another activation has read the state from the other two datacenters

        await cluster.RestartAsync("dc1");
        await cluster.WaitUntilAllRunAsync();
        #endregion
    }

    internal static async Task OwnHostAsync(MultiDcTestCluster cluster)
    {
        #region host
        var user = await cluster.AddUserAsync("shop", keyspace: "default", prefix: "shop/");
        var builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddConfiguration(cluster.SettingsFor("dc2", user));
        builder.AddMultiDcClient();
        using var host = builder.Build();

        var data = host.Services.GetRequiredService<IMultiDcClient>().Keyspace("default").WithTimeout(TimeSpan.FromMinutes(1));
        await data.PutAsync("shop/motd", "hello");
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => data.PutAsync("bank/motd", "hello"));
        #endregion
    }
}
