using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Tests.Clustering;
using MultiDc.OrleansProviders.Tests.Silos;
using MultiDc.Storage;
using Orleans.Configuration;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Moving;

/// <summary>Other providers keep their data under Orleans' ServiceId, which UseMultiDc sets if the application does not.</summary>
[Trait("Tier", "cluster")]
public sealed class NamesTests : ProviderTests
{
    private readonly MemoryDisk disk = NewDisk();

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task A_first_start_beside_other_providers_is_refused_until_the_service_is_named()
    {
        Assert.Matches("HomemadeStorage.*Orleans:ServiceId.*'default'.*'multidc'", await RefusalAsync(AddFormer));
        Assert.Contains("RedisReminderTable", await RefusalAsync(static silo => silo.UseRedisReminderService(
            static options => options.ConfigurationOptions = new())));
        Assert.Equal(("dc1", "default"), await NamesAsync(AddFormer, "Orleans:ServiceId=default"));

        await MarkAsUsedAsync();
        await RefusalAsync(AddFormer);
    }

    [Fact]
    public async Task A_silo_that_lists_other_datacenters_is_refused_too()
    {
        // These stand for the gateways, and never answer.
        using TcpListener east = new(IPAddress.Loopback, 0), west = new(IPAddress.Loopback, 0), north = new(IPAddress.Loopback, 0);
        TcpListener[] gateways = [east, west, north];
        Array.ForEach(gateways, static gateway => gateway.Start());
        string[] system =
        [
            "MultiDc:ClusterId=shop", "MultiDc:Application=shop", "MultiDc:Datacenter=dc0", $"MultiDc:SiloKey={Guid.NewGuid()}",
            .. Enumerable.Range(0, 3).Select(static i => $"MultiDc:Datacenters:{i}:Name=dc{i}"),
            .. gateways.Select(static (gateway, i) => $"MultiDc:Datacenters:{i}:Gateways:0={gateway.LocalEndpoint}"),
        ];
        Assert.Contains("'shop'", await RefusalAsync(AddFormer, system));
        Assert.Equal(("dc0", "its"), await NamesAsync(AddFormer, [.. system, "MultiDc:Datacenters:0:OrleansServiceId=its"]));
    }

    [Fact]
    public async Task A_start_without_the_former_storage_does_not_excuse_a_later_one()
    {
        Assert.Equal(("dc1", "multidc"), await NamesAsync(
            static silo => silo.AddMemoryGrainStorage("PubSubStore").UseInMemoryReminderService().AddMemoryStreams("events")));
        await MarkAsUsedAsync();
        await RefusalAsync(AddFormer);
    }

    [Fact]
    public async Task An_application_that_began_on_an_earlier_release_keeps_its_names()
    {
        await MarkAsUsedAsync();
        Assert.Equal(("dc1", "multidc"), await NamesAsync(AddFormer));
        Assert.Equal(("dc1", "multidc"), await NamesAsync(AddFormer));

        await using var store = new MemoryReplicaStore(disk);
        Assert.Equal(
            Repository.Read("tests/MultiDc.OrleansProviders.Tests/Formats/orleans-service-1.txt").Trim(),
            Encoding.UTF8.GetString((await store.GetRecordAsync("orleans-service")).GetValueOrDefault().Span));
    }

    [Fact]
    public async Task Storages_that_cannot_learn_the_id_need_none() =>
        Assert.Equal(("dc1", "multidc"), await NamesAsync(static silo => silo.Services
            .AddKeyedSingleton<IGrainStorage>("object", new HomemadeStorage())
            .AddKeyedSingleton<IGrainStorage, EmptyStorage>("type")
            .AddKeyedSingleton<IGrainStorage>("factory", static (_, _) => new EmptyStorage())));

    [Fact]
    public async Task A_named_service_does_not_create_a_storage_that_nobody_uses() =>
        Assert.Equal(("dc1", "shop"), await NamesAsync(
            static silo => silo.Services.AddKeyedSingleton<IGrainStorage>("unused", static (_, _) => throw new InvalidOperationException()),
            "Orleans:ServiceId=shop"));

    [Fact]
    public async Task A_new_store_needs_no_id_in_a_cluster_that_has_had_members()
    {
        var table = Silo(static silo => silo.UseMultiDcClustering()).GetRequiredService<IMembershipTable>();
        void Join(ISiloBuilder silo) => AddFormer(silo.ConfigureServices(services => services.AddSingleton(table)));
        await RefusalAsync(Join);
        await RefusalAsync(Join);

        await table.InsertRowAsync(ClusteringTests.Row(1), (await table.ReadAllAsync()).Version.Next());
        Assert.Equal(("dc1", "multidc"), await NamesAsync(Join));
    }

    // The silo ends before it would connect.
    [Fact]
    [Trait("Orleans", "internals")]
    public async Task A_new_store_needs_no_id_if_another_silo_is_the_primary() =>
        Assert.Equal(("dc1", "multidc"), await NamesAsync(static silo => AddFormer(silo.ConfigureServices(static services =>
            services.AddSingleton(Options.Create(
                new DevelopmentClusterMembershipOptions { PrimarySiloEndpoint = new(IPAddress.Loopback, AppHost.FreePort()) }))))));

    [Fact]
    [Trait("Orleans", "internals")]
    public async Task An_unchanged_Orleans_client_reaches_the_development_silo_and_one_of_another_cluster_does_not()
    {
        await using var app = await StartAsync(static _ => { }, []);
        using var client = ClientOf(app);
        await client.StartAsync();
        var (grain, item) = (client.Services.GetRequiredService<IGrainFactory>().GetGrain<IProbeGrain>("ada"), new string('x', 300_000));
        await grain.SetAsync(item);
        Assert.Equal(item, await grain.GetAsync());

        using var stranger = ClientOf(app, "Orleans:ClusterId=not-default");
        await Assert.ThrowsAnyAsync<OrleansException>(() => stranger.StartAsync());

        // The open connection must not hold up the silo.
        await app.StopAsync();
        await client.StopAsync();
    }

    private static IHost ClientOf(AppHost app, params string[] settings) => Host.CreateEmptyApplicationBuilder(new() { Args = settings })
        .UseOrleansClient(client => client.UseLocalhostClustering(app.GatewayPort)
            .Configure<ConnectionOptions>(static options => options.OpenConnectionTimeout = TimeSpan.FromMinutes(1))
            .UseConnectionRetryFilter(static (_, _) => Task.FromResult(false)))
        .Build();

    private static void AddFormer(ISiloBuilder silo) =>
        silo.Services.AddKeyedSingleton<IGrainStorage>("former", static (_, _) => new HomemadeStorage());

    // Every release writes this record when it has run.
    private async Task MarkAsUsedAsync()
    {
        await using var store = new MemoryReplicaStore(disk);
        await store.AddRecordAsync("ring-seen", ReadOnlyMemory<byte>.Empty);
    }

    private async Task<string> RefusalAsync(Action<ISiloBuilder> more, params string[] settings) =>
        (await Assert.ThrowsAsync<OptionsValidationException>(() => NamesAsync(more, settings))).Message;

    private async Task<(string, string)> NamesAsync(Action<ISiloBuilder> more, params string[] settings)
    {
        ClusterOptions? names = null;
        Task EndAtOnce(IServiceProvider services, CancellationToken _)
        {
            names = services.GetRequiredService<IOptions<ClusterOptions>>().Value;
            throw new OperationCanceledException();
        }

        try
        {
            await StartAsync(silo => more(silo.AddStartupTask(EndAtOnce, ServiceLifecycleStage.First)), settings);
        }
        catch (OperationCanceledException) when (names is not null)
        {
            // The silo has passed its checks, and need not run.
        }

        return (names!.ClusterId, names.ServiceId);
    }

    private Task<AppHost> StartAsync(Action<ISiloBuilder> more, string[] settings) => AppHost.StartAsync(
        builder =>
        {
            builder.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disk));
            Page.Develop(builder);
            builder.UseOrleans(more);
        },
        new ConfigurationBuilder().AddCommandLine(settings).Build());

    private sealed class EmptyStorage : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Task.CompletedTask;

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Task.CompletedTask;

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Task.CompletedTask;
    }
}
