using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace MultiDc.OrleansStreams.Tests.Operations;

/// <summary>The regions are the examples of docs/develop/testing.md.</summary>
[Trait("Tier", "cluster")]
public sealed class TestingHostTests
{
    [Fact]
    public async Task Streams_run_on_the_test_cluster_of_Orleans_over_the_store_in_memory()
    {
        #region setup
        using var multiDc = new InMemoryMultiDc();
        var builder = new InProcessTestClusterBuilder(initialSilosCount: 1);
        builder.ConfigureClient(client => client.AddMultiDcStreams("events"));
        builder.ConfigureSilo((_, silo) =>
        {
            multiDc.AddTo(silo.Services);
            silo.AddMultiDcGrainStorageAsDefault(options => options.Application = "shop").UseMultiDcGlobalGrains();
            silo.AddMultiDcStreams("events");
        });
        #endregion

        builder.ConfigureSilo(static (_, silo) => MakePatient(silo.WithOrderGrains()));

        #region wait
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await cluster.Client.GetStreamProvider("events").GetStream<string>("new-orders", "ada").OnNextAsync("tea");

        await TestStreams.WaitForDeliveryAsync(cluster.Silos[0].ServiceProvider);
        Assert.Equal(["tea"], await cluster.Client.GetGrain<IInvoiceGrain>("ada").ListAsync());
        #endregion

        await Assert.ThrowsAsync<InvalidOperationException>(() => TestStreams.WaitForDeliveryAsync(cluster.Client.ServiceProvider));
        await RequireWaitForStuckEventsAsync(multiDc.Client.Keyspace("default"), cluster.Silos[0].ServiceProvider);
    }

    [Fact]
    public async Task Streams_run_in_silos_that_host_MultiDc()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            ShardCount = 2,
            ConfigureSilo = static silo => MakePatient(silo.WithOrderGrains().AddMultiDcStreams("events"))
                .AddMultiDcGrainStorageAsDefault(static options => options.Application = "shop"),
        });
        await OrderGrains.OrdersOf(cluster.Silos[0].Services, "ada").OnNextAsync("tea");

        await cluster.WaitForStreamsAsync();

        Assert.Equal(["tea"], await cluster.Grains.GetGrain<IInvoiceGrain>("ada").ListAsync());
    }

    [Fact]
    public async Task A_test_application_delivers_after_losing_the_cluster_of_the_stream()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        var shop = await cluster.StartApplicationAsync("shop", static silo => silo.WithOrderGrains().AddMultiDcStreams("events")
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromMinutes(2)));

        #region loss
        var events = shop.ServicesIn("dc1").GetRequiredKeyedService<IStreamProvider>("events");
        await events.GetStream<string>("new-orders", "ada").OnNextAsync("tea");

        await cluster.KillAsync("dc1");
        await shop.WaitForStreamsAsync();
        #endregion

        // A busy machine can end a lease at any time, which would fail a call to the grain.
        var invoice = new ApplicationKeys("shop").State(shop.GrainsIn("dc2").GetGrain<IInvoiceGrain>("ada").GetGrainId(), "state");
        var store = cluster.ClientIn("dc2").Keyspace("default").WithTimeout(TimeSpan.FromMinutes(2));
        Assert.Contains("tea", await store.GetStringAsync(invoice));
    }

    private static ISiloBuilder MakePatient(ISiloBuilder silo) =>
        silo.UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromHours(10));

    // No silo has this provider, so its events stay where they are.
    private static async Task RequireWaitForStuckEventsAsync(MultiDcKeyspace keyspace, IServiceProvider silo)
    {
        var keys = new StreamKeys(new("shop"));
        var stream = new StreamName("unserved:orders:ada");
        var tag = StreamKeys.TagOf(stream);
        var behind = new SubscriptionRecord(new(Guid.Empty, "cart:ada", "eu"), 1, new(7, 0));
        await keyspace.PutAsync(keys.Head(tag), StoredValue.OfJson(new StreamHead(stream.Text) { Last = new(7, 1) }));

        await SaveAsync(behind);
        Assert.Contains("cart:ada of stream unserved:orders:ada is behind", await FailureAsync(ignoreAbsent: true));
        await SaveAsync(behind with { Cursor = new(7, 1), Unreported = new(7, 1) });
        Assert.Contains("is behind", await FailureAsync(ignoreAbsent: true));
        await SaveAsync(behind with { IsAbsent = true });
        Assert.Contains("is absent", await FailureAsync(ignoreAbsent: false));
        await TestStreams.WaitForDeliveryAsync(silo, ignoreAbsent: true);
        await keyspace.PutAsync(keys.Outbox(stream, tag) + "1", "1:");
        Assert.Contains("has not reached its stream", await FailureAsync(ignoreAbsent: true));

        Task SaveAsync(SubscriptionRecord record) => keyspace.PutAsync(keys.Subscription(tag, Guid.Empty), StoredValue.OfJson(record));

        async Task<string> FailureAsync(bool ignoreAbsent) =>
            (await Assert.ThrowsAsync<TimeoutException>(() => TestStreams.WaitForDeliveryAsync(silo, ignoreAbsent, TimeSpan.Zero))).Message;
    }
}
