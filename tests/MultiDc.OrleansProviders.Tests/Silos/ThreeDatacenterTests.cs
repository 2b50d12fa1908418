using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Tests.Queries;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Configuration;
using Orleans.Transactions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Silos;

/// <summary>MultiDc in three datacenters, with TLS and rights. Its own silos have grain storage too.</summary>
public sealed class ThreeDatacenters : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public TestUser Shop { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Cluster = await MultiDcTestCluster.StartAsync(new()
        {
            UseTls = true,
            ShardCount = 2,
            ConfigureSilo = static silo => Page.Wait(silo
                .AddMultiDcGrainStorageAsDefault(static options => options.Application = "hosted")
                .ConfigureServices(static services => services.AddSingleton<Received>())
                .AddStartupTask(static (services, _) => services.Storage().SetAsync(GrainId.Create("start", $"{Guid.NewGuid()}"), "tea"))),
        });
        Shop = await Cluster.AddUserAsync("shop", "default", "shop/");
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[Trait("Tier", "cluster")]
public sealed class ThreeDatacenterTests(ThreeDatacenters shared) : IClassFixture<ThreeDatacenters>, IAsyncLifetime
{
    private readonly List<(AppHost Host, IMultiDcConnection Connection)> silos = [];
    private readonly FakeTimeProvider storageTime = new();

    private MultiDcTestCluster Cluster => shared.Cluster;

    public async Task InitializeAsync()
    {
        await Task.WhenAll(Cluster.Silos.Where(static silo => !silo.IsUp).Select(silo => Cluster.RestartAsync(silo.Datacenter.Value)));
        await Cluster.WaitUntilAllRunAsync();
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(silos.Select(static silo => silo.Host.DisposeAsync().AsTask()));
        await Task.WhenAll(silos.Select(static silo => silo.Connection.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_cluster_over_three_datacenters_loses_one_and_goes_on_with_rights_on_one_prefix()
    {
        var (lost, second, third) = (await StartAsync("dc1"), await StartAsync("dc2"), await StartAsync("dc3"));
        var key = "";
        await UntilAsync(
            async () => lost.Address.Equals(await second.Grain(key = $"{Guid.NewGuid()}").GetSiloAsync()), second.Log.Warnings);
        await second.Grain(key).SetAsync("acknowledged");
        await second.Grain(key).RemindAsync(TimeSpan.FromMilliseconds(500));
        await UntilAsync(() => !lost.Received.Ticks.IsEmpty, lost.Log.Warnings);

        // The silo says no farewell: it reaches neither the table nor the others.
        await silos[0].Connection.DisposeAsync();
        lost.Cut();
        await Cluster.KillAsync("dc1");

        await UntilAsync(() => IsDead(second, lost.Address) && IsDead(third, lost.Address), second.Log.Warnings);
        var row = await third.Services.GetRequiredService<IMembershipTable>().ReadRowAsync(lost.Address);
        Assert.Contains(row.Members.Single().Item1.SuspectTimes!, vote => !vote.Item1.Equals(lost.Address));
        await UntilAsync(() => second.Received.Ticks.Count + third.Received.Ticks.Count >= 2, second.Log.Warnings);
        Assert.Equal("acknowledged", await third.Grain(key).GetAsync());
        await third.Grain("new").SetAsync("tea");
        Assert.Equal("tea", await second.Grain("new").GetAsync());
        Assert.Distinct(silos.SelectMany(static silo => silo.Host.Received.Ticks));

        // The other calls of the providers need no more rights. Another application's keys do.
        await second.Grain(key).ForgetAsync();
        await second.Services.GetRequiredService<IMembershipTable>().CleanupDefunctSiloEntriesAsync(DateTimeOffset.UtcNow.AddDays(1));
        var storage = second.Services.Storage("copying");
        await storage.ClearStateAsync("state", Ada, await storage.SetAsync(Ada, "tea"));
        await storage.ClearStateAsync("state", Ada, await storage.SetAsync(Ada, new('x', 1_100_000)));
        Assert.DoesNotContain(second.Log.Of(6331), static line => line.Contains("AccessDenied"));
        var denied = await Assert.ThrowsAsync<MultiDcRejectedException>(() => second.Services.Storage("foreign").ReadAsync(Ada));
        Assert.Contains("multidc access grant", denied.Message);
        Assert.DoesNotContain("AccessDenied", second.Log.Warnings() + third.Log.Warnings());
    }

    [Fact]
    public async Task An_index_is_built_and_queried_with_permissions_on_one_prefix_while_a_datacenter_is_down()
    {
        var index = new GrainIndex<PurchaseGrain, Purchase, string>("by-customer", static purchase => purchase.Customer);
        var old = await StartAsync("dc2", "old");
        await old.Grains.GetGrain<IPurchaseGrain>("1").SetAsync("ada");
        await Cluster.KillAsync("dc1");
        var next = await StartAsync("dc3", "new", silo => silo.AddMultiDcGrainIndex(index));
        var queries = next.Services.GetRequiredService<IGrainQueries>();

        // The worker's pauses run on this clock.
        var marks = next.Services.GetRequiredService<OrleansProviders.Queries.GrainIndexes>().All[0].Definition.Keys.AllMarks;
        var building = queries.WaitForIndexAsync(index);
        await UntilAsync(() => Advance() && building.IsCompleted, next.Log.Warnings);
        await building;
        await next.Grains.GetGrain<IPurchaseGrain>("2").SetAsync("ada");
        await old.Grains.GetGrain<IPurchaseGrain>("3").SetAsync("ada");
        Assert.Equal("123", string.Concat(await queries.FindAsync(index, "ada").Select(static one => one.Id.Key).ToArrayAsync()));
        Assert.Equal(3, await queries.ListAsync<PurchaseGrain>().CountAsync());
        await UntilAsync(
            async () => Advance() && await Cluster.ClientIn("dc2").Keyspace("default").CountAsync(marks) == 0,
            next.Log.Warnings);
        Assert.DoesNotContain("AccessDenied", next.Log.Warnings());

        bool Advance()
        {
            storageTime.Advance(TimeSpan.FromMilliseconds(100));
            return true;
        }
    }

    [Fact]
    public async Task The_startup_task_of_each_silo_has_stored_its_state() =>
        Assert.True(await Cluster.Client.Keyspace("default").ScanAsync("hosted/state/{start/").CountAsync() >= Cluster.Silos.Count);

    [Fact]
    public async Task A_grain_writes_while_its_silo_stops_which_is_one_of_three_that_host_MultiDc()
    {
        var (stopping, staying) = (Cluster.Silos[0], Cluster.Silos[1].Services.GetRequiredService<IGrainFactory>());
        var address = stopping.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        IProbeGrain grain = null!;
        await UntilAsync(
            async () => address.Equals(await (grain = staying.GetGrain<IProbeGrain>($"{Guid.NewGuid()}")).GetSiloAsync()),
            static () => "no grain is placed on the silo");
        await grain.SetWhenDeactivatedAsync("farewell");
        await stopping.StopAsync();
        Assert.Equal("farewell", await Cluster.Silos[1].Services.Storage().ItemAsync(grain.GetGrainId(), "basket"));
    }

    [Fact]
    public async Task A_transfer_is_whole_in_the_cluster_that_takes_over_and_after_the_way_back()
    {
        const string Holder = "shop/state/{purse/b}/coins/holder";
        var (eu, us) = (await StartAsync("dc2", "eu"), await StartAsync("dc3", "us"));
        var keyspace = silos[0].Connection.Keyspace("default");
        await TransferAsync(eu);

        // This hold has no time to live, so a slow machine does not end it.
        await keyspace.PutAsync(Holder, $$"""1:{"cluster":"eu","silo":"{{eu.Address.ToParsableString()}}","host":""}""");
        Assert.Contains("is in use in another cluster", (await Record.ExceptionAsync(Purse(us, "b").GetAsync))?.ToString());
        Assert.Equal((900, 1100), await TakeOverAsync(us));
        await TransferAsync(us);
        Assert.Equal((800, 1200), await TakeOverAsync(eu));

        // The daily search needs no more rights.
        var keys = silos[0].Connection.ScanWithoutValuesAsync("default", KeyInterval.OfPrefix("shop/state/"), default);
        Assert.True(await keys.FirstAsync() is { Value.IsEmpty: true, ModifyRevision.Value: > 0 });

        static IPurseGrain Purse(AppHost silo, string key) => silo.Grains.GetGrain<IPurseGrain>(key);

        // It returns when Orleans has made its last write, which removes the record of the commit.
        static async Task TransferAsync(AppHost silo)
        {
            await silo.Services.GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, async () =>
            {
                await Purse(silo, "a").AddAsync(-100);
                await Purse(silo, "b").AddAsync(100);
            });
            var manager = new GrainState<TransactionalStateRecord<Coins>>();
            await UntilAsync(
                async () =>
                {
                    await silo.Services.Storage().ReadStateAsync("coins", Purse(silo, "a").GetGrainId(), manager);
                    return manager.State!.Metadata.CommitRecords.Count == 0;
                },
                silo.Log.Warnings);
        }

        async Task<(int, int)> TakeOverAsync(AppHost silo)
        {
            await Task.WhenAll(keyspace.DeleteAsync(Holder), keyspace.DeleteAsync(Holder.Replace("/b}", "/a}")));
            storageTime.Advance(TimeSpan.FromSeconds(15));
            var balances = (0, 0);
            async Task ReadAsync() => balances = (await Purse(silo, "a").GetAsync(), await Purse(silo, "b").GetAsync());
            await UntilAsync(async () => await Record.ExceptionAsync(ReadAsync) is null, silo.Log.Warnings);
            return balances;
        }
    }

    [Fact, Trait("Tier", "long")]
    public async Task A_state_of_16_MB_is_read_beside_its_writer_and_outlives_a_datacenter()
    {
        var (writer, reader) = (Cluster.Silos[1].Services.Storage(), Cluster.Silos[2].Services.Storage());
        await writer.SetAsync(Ada, new('a', 16_700_000));
        var writing = writer.SetAsync(Ada, new('b', 16_700_000));
        while (!writing.IsCompleted)
        {
            var item = (await reader.ItemAsync(Ada))!;
            Assert.Equal(16_700_000, item.AsSpan().Count(item[0]));
        }

        await writing;
        await Cluster.KillAsync("dc1");
        Assert.Equal(16_700_000, (await reader.ItemAsync(Ada)).AsSpan().Count('b'));
    }

    private static bool IsDead(AppHost observer, SiloAddress silo) =>
        observer.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Dead;

    private async Task<AppHost> StartAsync(string datacenter, string? clusterId = null, Action<ISiloBuilder>? configure = null)
    {
        var connection = MultiDcConnection.Create(MultiDcClientOptions.Read(Cluster.SettingsFor(datacenter, shared.Shop)));
        var host = await AppHost.StartAsync(
            builder =>
            {
                builder.Services.AddSingleton<IMultiDcClient>(connection);
                Page.Connect(builder);

                // The shared cluster's user has permissions in this keyspace only.
                builder.Services.PostConfigureAll<MultiDcClusteringOptions>(static options => options.Keyspace = "default");
                builder.Services.PostConfigureAll<MultiDcGrainDirectoryOptions>(static options => options.Keyspace = "default");
                builder.Services.Configure<MultiDcStorageOptions>("Default", options => options.Time = storageTime);
                builder.UseOrleans(silo => configure?.Invoke(silo));
                builder.UseOrleans(silo => silo
                    .Configure<ClusterOptions>(options => options.ClusterId = clusterId ?? options.ClusterId).WithClusterGrains()
                    .UseTransactions()
                    .Configure<TransactionalStateOptions>(static options => options.LockTimeout = TimeSpan.FromMinutes(1))
                    .AddMultiDcGrainStorage("copying", static options => options.CopyFrom = "Default")
                    .AddMultiDcGrainStorage("foreign", static options => options.Application = "hosted")
                    .Configure<ClusterMembershipOptions>(static options =>
                    {
                        (options.ProbeTimeout, options.MaxProbeTimeout) = (TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
                        (options.NumMissedProbesLimit, options.TableRefreshTimeout) = (2, TimeSpan.FromSeconds(2));
                    }));
            },
            Page.Settings(blocks: 1));
        silos.Add((host, connection));
        return host;
    }
}
