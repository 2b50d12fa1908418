using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Silos;

/// <summary>The one silo that hosts MultiDc alone: no other replica can answer while it starts or stops.</summary>
[Trait("Tier", "cluster")]
public sealed class DevelopmentSiloTests
{
    private readonly MemoryDisk disk = NewDisk();

    [Fact]
    public async Task State_and_reminders_outlive_the_silo_also_what_a_grain_writes_while_it_stops()
    {
        static void AddOthers(ISiloBuilder silo) => silo.UseMultiDcReminderService().UseMultiDcGrainDirectoryAsDefault();
        await using (var first = await StartAsync(AddOthers))
        {
            Assert.Equal(1, await first.Grains.GetGrain<ICartGrain>("ada").AddAsync("tea"));
            await first.Grain("ada").RemindAsync(TimeSpan.FromMilliseconds(300));
            await Task.WhenAll(Enumerable.Range(0, 10).Select(number => first.Grain($"{number}").SetWhenDeactivatedAsync("farewell")));
            await UntilAsync(() => !first.Received.Ticks.IsEmpty, first.Log.Warnings);
            Assert.Empty(first.Log.Of(4020));
            await first.StopAsync();
        }

        await using var second = await StartAsync(AddOthers);
        Assert.Equal(2, await second.Grains.GetGrain<ICartGrain>("ada").AddAsync("milk"));
        var items = await Task.WhenAll(Enumerable.Range(0, 10).Select(number => second.Grain($"{number}").GetAsync()));
        Assert.Equal(Enumerable.Repeat("farewell", 10), items);
        await UntilAsync(() => !second.Received.Ticks.IsEmpty, second.Log.Warnings);
    }

    [Fact]
    public async Task Silos_and_a_client_connect_as_the_page_says()
    {
        await using var multiDc = await StartAsync(static _ => { });
        await multiDc.Grain("ready").SetAsync("yes");
        var store = multiDc.Services.GetRequiredService<IMultiDcClient>();
        Assert.IsAssignableFrom<Applied>(await store.CreateKeyspaceAsync("shop-cluster", 1));
        var address = $"ConnectionStrings:multidc=127.0.0.1:{multiDc.GatewayPort}";
        await using var byCode = await AppHost.StartAsync(Page.Connect, Page.Settings(blocks: 1, address));
        await using var bySettings = await AppHost.StartAsync(
            static _ => { }, Page.Settings(blocks: 2, address, "Orleans:GrainStorage:Default:Keyspace=default"));
        Assert.Contains(byCode.Address, bySettings.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Keys);

        // The options are logged at the start, but not the connection string, which may name secret files.
        Assert.Matches("ConnectionName: multidc[^$]*ConnectionString: REDACTED", bySettings.Log.Text());

        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(Page.Settings(blocks: 1, address));
        Page.ConnectClient(builder);
        using var client = builder.Build();
        await client.StartAsync();
        Assert.Equal(1, await client.Services.GetRequiredService<IGrainFactory>().GetGrain<ICartGrain>("ada").AddAsync("tea"));
        await client.StopAsync();

        Assert.Contains("tea", await store.Keyspace("default").GetStringAsync("shop/state/{cart/ada}/cart"));
        Assert.NotNull(await store.Keyspace("shop-cluster").GetEntryAsync("shop/directory/shop-eu/cart/ada"));

        // A silo that stops still reaches MultiDc, for its grains and for its own row.
        await byCode.StopAsync();
        var row = await bySettings.Services.GetRequiredService<IMembershipTable>().ReadRowAsync(byCode.Address);
        Assert.Equal(SiloStatus.Dead, row.Members.Single().Item1.Status);
    }

    private Task<AppHost> StartAsync(Action<ISiloBuilder> more) => AppHost.StartAsync(builder =>
    {
        builder.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disk));
        Page.Develop(builder);
        builder.UseOrleans(more);
    });
}
