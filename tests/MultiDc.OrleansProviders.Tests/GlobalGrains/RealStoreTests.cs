using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using MultiDc.Access;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using Orleans.Metadata;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Global grains over Raft, with leases that run out.</summary>
[Trait("Tier", "cluster")]
public sealed class RealStoreTests(ITestOutputHelper output)
{
    [Fact]
    public async Task After_a_restore_the_next_call_returns_the_restored_state_in_both_clusters()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2, Witnesses = ["dc3"] });
        var shop = await cluster.StartApplicationAsync("shop", static silo => AddGrains(silo, static _ => "dc2"));
        using var folder = new TemporaryFolder();
        var backups = new Backup.BackupRepository(folder.Path);
        ITallyGrain[] tallies = [.. new[] { "dc1", "dc2" }.Select(datacenter => shop.GrainsIn(datacenter).GetGrain<ITallyGrain>("ada"))];
        await tallies[0].AddAsync();
        await backups.CreateAsync(cluster.Client);
        Assert.Equal(2, await tallies[1].AddAsync());

        await backups.RestoreAsync(cluster.Client, new() { Overwrite = true });

        Assert.Equal((1, 1), (await tallies[0].GetAsync(), await tallies[1].GetAsync()));
    }

    [Fact]
    public async Task The_clusters_of_a_test_are_drained_cut_killed_and_restarted()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        var shop = await cluster.StartApplicationAsync("shop", static silo => AddGrains(silo, static _ => "dc3"));
        await AddAsync("dc1", 1, static owner => owner == "dc3");
        await shop.DrainAsync("dc3");
        await AddAsync("dc3", 2, static owner => owner is "dc1" or "dc2");
        await shop.OpenAsync("dc3");
        await AddAsync("dc2", 3, static owner => owner == "dc3");

        cluster.Isolate("dc3");
        await AddAsync("dc1", 4, static owner => owner == "dc1");
        await Assert.ThrowsAsync<GlobalGrainUnavailableException>(Tally("dc3").AddInHasteAsync);
        cluster.Heal();
        await AddAsync("dc3", 5, static owner => owner == "dc3");

        await cluster.KillAsync("dc3");
        await AddAsync("dc2", 6, static owner => owner == "dc2");
        await cluster.RestartAsync("dc3");
        await AddAsync("dc3", 7, static owner => owner == "dc3");

        ITallyGrain Tally(string datacenter) => shop.GrainsIn(datacenter).GetGrain<ITallyGrain>("ada");

        // A busy machine can end a lease at any time. So an addition that has failed is settled by a read.
        Task AddAsync(string caller, int expected, Func<string?, bool> isRightOwner) => Given.UntilAsync(
            async () =>
            {
                try
                {
                    var count = await Tally(caller).GetAsync();
                    Assert.InRange(count, expected - 1, expected);
                    return (count == expected || await Tally(caller).AddAsync() == expected)
                        && isRightOwner(await shop.LocateAsync(Tally(caller)));
                }
                catch (Exception exception) when (exception is OrleansException or TimeoutException)
                {
                    output.WriteLine(exception.Message);
                    return false;
                }
            },
            () => string.Join('\n', cluster.Log.Lines.TakeLast(60)));
    }

    [Fact]
    public async Task A_global_grain_and_a_large_state_with_its_ETag_go_on_through_a_split()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { Datacenters = ["dc1"], ShardCount = 2 });
        var life = TimeSpan.FromSeconds(9);
        var shop = await cluster.StartApplicationAsync(
            "shop", silo => AddGrains(silo.UseMultiDcGlobalGrains(options => options.LeaseTime = life), null));
        var (tally, storage) = (shop.GrainsIn("dc1").GetGrain<ITallyGrain>("ada"), shop.ServicesIn("dc1").Storage());
        var (count, large) = (await tally.AddAsync(), new string('x', 2_500_000));
        var (state, holdings) = (await storage.SetAsync(Given.Ada, large), await HoldingsAsync());
        Assert.NotEmpty(holdings);

        Assert.Null((await cluster.Client.SplitKeyspaceAsync("default", new() { ShardCount = 8 })).Failure);
        for (var splitting = WaitAsync(); !splitting.IsCompleted; await Task.Delay(10))
        {
            Assert.Equal(++count, await tally.AddAsync());
        }

        Assert.Equal(8, (await cluster.Client.WaitForSplitAsync("default")).ShardCount);
        Assert.Equal(holdings, await HoldingsAsync());
        Assert.Equal((large, state.ETag), (await storage.ItemAsync(Given.Ada), (await storage.ReadAsync(Given.Ada)).ETag));
        await storage.WriteStateAsync("state", Given.Ada, state);

        async Task WaitAsync()
        {
            await cluster.Client.WaitForSplitAsync("default").WaitAsync(TimeSpan.FromMinutes(1));
            await Task.Delay(life);
        }

        async Task<LeaseId[]> HoldingsAsync() => await cluster.Client.ScanAsync("default", "").Select(static entry => entry.Lease)
            .Where(static lease => !lease.IsNone).ToArrayAsync();
    }

    [Fact]
    public async Task Silos_that_host_MultiDc_share_grains_only_with_users_who_may_write_the_application()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"], ShardCount = 2, UseTls = true,
            ConfigureSilo = AddPatientGrains,
            ConfigureClientServices = static services => new Builder(services).UseMultiDcGlobalGrains(),
        });
        var tally = cluster.Grains.GetGrain<ITallyGrain>("ada");
        Assert.Equal(1, await tally.AddAsync());
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => tally.AsReference<IRemindable>().ReceiveReminder("tick", default));

        await using var writer = await ConnectAsync(await cluster.AddUserAsync("writer", "default", "shop/"));
        await using var reader = await ConnectAsync(await cluster.AddUserAsync("reader", "default", "shop/", AccessRight.Read));
        var refusal = await Assert.ThrowsAsync<GlobalGrainUnavailableException>(reader.Grains.GetGrain<ITallyGrain>("ada").AddAsync);
        Assert.Matches("has no lease.*reader", refusal.Message);
        Assert.Equal(2, await writer.Grains.GetGrain<ITallyGrain>("ada").AddAsync());

        static void AddPatientGrains(ISiloBuilder silo) => AddGrains(
            silo.AddMultiDcGrainStorageAsDefault(static options => options.Application = "shop")
                .UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromMinutes(5)), null);

        Task<AppHost> ConnectAsync(TestUser user) => AppHost.StartAsync(
            static builder => builder.UseOrleans(static silo => AddPatientGrains(silo.UseLocalhostClustering())),
            cluster.SettingsFor("dc1", user));
    }

    [Fact, Trait("Tier", "long")]
    public async Task With_round_trips_of_300_ms_a_lease_of_15_s_outlasts_the_loss_of_another_datacenter()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        var shop = await cluster.StartApplicationAsync("shop", static silo =>
            AddGrains(silo.UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromSeconds(15)), null));
        foreach (var (one, other) in new[] { ("dc1", "dc2"), ("dc1", "dc3"), ("dc2", "dc3") })
        {
            cluster.Delay(one, other, TimeSpan.FromMilliseconds(150));
        }

        var before = await Tally("dc3").DescribeAsync();
        for (var count = 1; count <= 40; count++)
        {
            Assert.Equal(count, await Tally($"dc{1 + (count % 3)}").AddAsync());
        }

        Assert.Equal(before, await Tally("dc1").DescribeAsync());
        await cluster.KillAsync("dc3");
        await Given.UntilAsync(async () => await shop.LocateAsync(Tally("dc1")) is null, static () => "the lost lease has not ended");
        Assert.Equal(41, await Tally("dc1").AddAsync());
        Assert.DoesNotContain(cluster.Log.Lines, static line => line.Contains("has lost its lease") && !line.Contains("shop-dc3"));

        ITallyGrain Tally(string datacenter) => shop.GrainsIn(datacenter).GetGrain<ITallyGrain>("ada");
    }

    [Fact, Trait("Tier", "long")]
    public async Task A_stretched_cluster_goes_on_without_a_silo_that_has_lost_the_majority()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        await using AppHost first = await JoinAsync("dc1"), second = await JoinAsync("dc2"), third = await JoinAsync("dc3");
        await Given.UntilAsync(() => Task.FromResult(KnowsAll(first) && KnowsAll(third)), first.Log.Warnings);
        var places = await Task.WhenAll(TalliesOf(third).Select(static tally => tally.DescribeAsync()));
        Assert.Equal(3, places.DistinctBy(static place => place.Silo).Count());

        cluster.Isolate("dc3");
        await Given.UntilAsync(() => Task.FromResult(third.Log.Warnings().Contains("has lost its lease")), third.Log.Warnings);
        var clock = Stopwatch.StartNew();
        Assert.Equal([1], (await Task.WhenAll(TalliesOf(first).Select(static tally => tally.AddAsync()))).Distinct());
        output.WriteLine($"all grains have answered {clock.Elapsed} after the lease");
        var reads = Task.WhenAll(TalliesOf(third).Select(static tally => tally.GetAsync()));
        cluster.Heal();
        Assert.Equal([1], (await reads).Distinct());

        static bool KnowsAll(AppHost silo) => silo.Services.GetRequiredService<IClusterManifestProvider>().Current.Silos.Count == 3;

        static IEnumerable<ITallyGrain> TalliesOf(AppHost silo) =>
            Enumerable.Range(0, 300).Select(number => silo.Grains.GetGrain<ITallyGrain>($"{number}"));

        Task<AppHost> JoinAsync(string datacenter) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            silo.Services.AddSingleton(cluster.ClientIn(datacenter)).AddSingleton<IGrainPropertiesProvider, PlacedByHash>();
            silo.Configure<SiloOptions>(options => options.SiloName = datacenter)
                .Configure<ClusterOptions>(static options => options.ClusterId = "all");
            AddGrains(silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault(), null);
        }));
    }

    [Fact, Trait("Tier", "long")]
    public async Task All_100_000_grains_of_a_lost_datacenter_go_on_elsewhere()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync();
        var shop = await cluster.StartApplicationAsync("shop", static silo => AddGrains(silo, null));
        var clock = Stopwatch.StartNew();
        await CallAllAsync("dc3", 2_000, static async tally => await tally.GetAsync() == 1 ? 1 : await tally.AddAsync());
        clock.Restart();
        var killed = cluster.KillAsync("dc3");
        await CallAllAsync("dc1", 20_000, static tally => tally.GetAsync());
        await killed;
        output.WriteLine($"{cluster.Log.Lines.Count(static line => line.Contains("has lost its lease"))} leases were lost");

        async Task CallAllAsync(string datacenter, int callers, Func<ITallyGrain, Task<int>> call)
        {
            var (failures, example, first) = (0, (Exception?)null, (TimeSpan?)null);
            await Parallel.ForAsync(0, 100_000, new ParallelOptions { MaxDegreeOfParallelism = callers }, async (number, _) =>
            {
                var (tally, count) = (shop.GrainsIn(datacenter).GetGrain<ITallyGrain>($"{number}"), 0);
                while (await Record.ExceptionAsync(async () => count = await call(tally)) is { } failure)
                {
                    // Formatting each stack trace would take a tenth of the processor time that is being measured.
                    Assert.True(Interlocked.Increment(ref failures) < 100_000, failure.Message);
                    example = failure;
                }

                first ??= clock.Elapsed;
                Assert.Equal(1, count);
            });
            output.WriteLine($"{datacenter}: first answer after {first}, last after {clock.Elapsed}; {failures} calls were repeated");
            output.WriteLine($"{example?.Message}");
        }
    }

    private static void AddGrains(ISiloBuilder silo, Func<GrainId, string?>? home)
    {
        World.KeepClasses(silo, typeof(TallyGrain));
        silo.UseMultiDcGlobalGrains(options => (options.AllApplicationGrains, options.Home) = (true, home)).Services.AddSingleton<Notes>();
    }

    private sealed class PlacedByHash : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainClass == typeof(TallyGrain))
            {
                properties[WellKnownGrainTypeProperties.PlacementStrategy] = nameof(HashBasedPlacement);
            }
        }
    }

    private sealed record Builder(IServiceCollection Services) : IClientBuilder
    {
        public Microsoft.Extensions.Configuration.IConfiguration Configuration => throw new NotSupportedException();
    }
}
