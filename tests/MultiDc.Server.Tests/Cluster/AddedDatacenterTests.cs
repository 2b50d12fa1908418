using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Replication;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Two datacenters with an Orleans cluster each. The first one began alone, and its configuration never changes.</summary>
[Trait("Tier", "cluster")]
public sealed class AddedDatacenterTests : IAsyncLifetime
{
    private const string SystemName = "growing";
    private static readonly DatacenterId West = new("west");

    private readonly TestLog log = new();
    private readonly TestClusterPortAllocator ports = new();
    private readonly MemoryDisk eastDisk = new(new(SystemName, Guid.NewGuid()));
    private readonly MemoryDisk westDisk = new(new(SystemName, Guid.NewGuid()));
    private int siloPort;
    private int gatewayPort;
    private IHost east = null!;
    private IHost? west;

    private string EastGateway => $"127.0.0.1:{gatewayPort}";

    private string WestGateway => $"127.0.0.1:{gatewayPort + 1}";

    private IOperatorGrain Operator => east.Services.GetRequiredService<IGrainFactory>().GetGrain<IOperatorGrain>("east");

    public async Task InitializeAsync()
    {
        (siloPort, gatewayPort) = ports.AllocateConsecutivePortPairs(2);
        east = await StartEastAsync();
    }

    public async Task DisposeAsync()
    {
        await StopAsync(west);
        await StopAsync(east);
        ports.Dispose();
    }

    [Fact]
    public async Task A_datacenter_joins_the_running_system_and_is_found_again_after_a_restart()
    {
        west = await StartWestAsync(new('k', 32));

        // It does not belong to the system yet.
        await AssertWestStaysOutAsync("early");
        await UntilAsync("west is added", async () => (await AddAsync()).Failure, static failure => failure is null);
        Assert.Equal(new OperatorReply(null, false), await AddAsync());
        await UntilAsync(
            "the ring lists west's silo", () => ClientOf(east).GetRingAsync(),
            static ring => ring?.Members.Any(static member => member.Datacenter == West) == true);
        await UntilAsync("east reaches west", () => Task.FromResult(ReachesWest()), static reaches => reaches);
        await using var outside = ConnectToEast();
        var seenOutside = outside.GetRequiredService<IDatacenterLinks>();
        await UntilAsync("a client hears of west", () => Task.FromResult(seenOutside.Datacenters), static all => all.Contains(West));

        // West has no home to register for a replica of the ring, so its silo does not ask the ring again and again.
        var registrar = west.Services.GetServices<IBackgroundJob>().OfType<StoreRegistrar>().Single();
        await UntilAsync("west's store is registered", () => Task.FromResult(registrar.NextPause(Basics.Periods.Default)),
            static pause => pause is null);

        // The ring's own shard stays where it was. A second voter that knows nothing would endanger it.
        var ring = west.Services.GetRequiredService<IGrainFactory>()
            .GetGrain<IReplicaGrain>(new ReplicaAddress(ShardId.Ring, West).ToString());
        Assert.Equal("founding", (await ring.GetStatusAsync()).State);

        // Each of the two shards needs both datacenters.
        var both = new KeyspaceDescriptor("both", 2, [new("east"), West]) { HasTransactions = true };
        await UntilAsync("the keyspace is created", () => ClientOf(east).CreateKeyspaceAsync(both), static result => result is Applied);
        await UntilAsync("west writes", () => ClientOf(west).PutAsync("both", "a", "1"), static result => result is Applied);
        string[] apart = [.. Enumerable.Range(0, 32).Select(static at => $"k{at}").DistinctBy(key => both.ShardOf(Writes.Bytes(key)))];
        await UntilAsync(
            "west writes to both shards", () => ClientOf(west).BatchAsync("both", null, [Do.Put(apart[0], "1"), Do.Put(apart[1], "2")]),
            static result => result is AppliedBatch { Succeeded: true });
        Assert.Contains(
            "has replicas of keyspace 'both'", Assert.IsType<Rejected>((await Operator.RemoveDatacenterAsync("west")).Failure).Detail);

        await StopAsync(east);
        east = await StartEastAsync();
        await UntilAsync("east writes again", () => ClientOf(east).PutAsync("both", "b", "2"), static result => result is Applied);
        var read = await UntilAsync("east reads", () => ClientOf(east).GetManyAsync("both", apart), static got => got.Rejection is null);
        Assert.Equal(["1", "2"], read.Entries.Select(static entry => entry?.ValueText()));

        await UntilAsync(
            "the keyspace is dropped", () => ClientOf(east).DropKeyspaceAsync("both"),
            static result => result is Applied or Rejected { Reason: RejectionReason.UnknownKeyspace });
        await UntilAsync(
            "the keyspace is erased", () => ClientOf(east).EraseKeyspaceAsync("both"),
            static result => result is Applied or Rejected { Reason: RejectionReason.UnknownKeyspace });
        await UntilAsync(
            "west is removed", async () => (await Operator.RemoveDatacenterAsync("west")).Failure, static failure => failure is null);
        await UntilAsync("east has no connection to west", () => Task.FromResult(HasWest()), static has => !has);

        // The client forgets it too. Otherwise it could create no keyspaces in all datacenters.
        await UntilAsync("the client hears that west is gone", () => Task.FromResult(seenOutside.Datacenters),
            static all => !all.Contains(West));
        await UntilAsync(
            "the client creates a keyspace", () => outside.GetRequiredService<IMultiDcClient>().CreateKeyspaceAsync("everywhere", 1),
            static result => result is Applied);

        // Its silo still runs, and sees each change of the ring. It does not put itself back, nor does it when it is started again.
        await AssertWestStaysOutAsync("late");
        await StopAsync(west);
        west = await StartWestAsync(new('k', 32));
        await AssertWestStaysOutAsync("later");
    }

    [Fact]
    public async Task A_datacenter_is_added_beside_a_split_and_then_gets_the_new_shards()
    {
        var (client, keys) = (ClientOf(east), Enumerable.Range(0, 20).Select(static at => $"k{at}").ToArray());
        west = await StartWestAsync(new('k', 32));
        await UntilAsync("the keyspace is created", () => client.CreateKeyspaceAsync("split", 2), static result => result is Applied);
        await Assert.AllAsync(keys, async key => Assert.IsType<Applied>(await client.PutAsync("split", key, key)));
        await UntilAsync(
            "the split begins", () => client.SplitKeyspaceAsync("split", new() { ShardCount = 4 }), static one => one.Failure is null);
        await UntilAsync("west is added", async () => (await AddAsync()).Failure, static failure => failure is null);

        // That is refused until the split has ended.
        await UntilAsync(
            "west gets replicas", async () => (await Operator.AlterReplicasAsync("split", [West], [1])).Failure,
            static failure => failure is null);
        Assert.Equal(4, (await client.WaitForSplitAsync("split")).ShardCount);
        await Assert.AllAsync(keys, key => UntilAsync(
            "west has the key",
            async () => await ClientOf(west).GetRingAsync() is null ? null : await ClientOf(west).GetAsync("split", key, ReadLevel.Local),
            read => read is ReadServed served && served.Datacenter == West && served.Entry?.ValueText() == key));
    }

    [Fact]
    public async Task New_keyspaces_avoid_a_replaced_datacenter_until_an_operator_puts_replicas_there()
    {
        var client = ClientOf(east);
        west = await StartWestAsync(new('k', 32));
        await UntilAsync("west is added", async () => (await AddAsync()).Failure, static failure => failure is null);
        await UntilAsync(
            "west is replaced", async () => (await Operator.ReplaceDatacenterAsync("west", "east")).Failure,
            static failure => failure is null);

        Assert.Equal("east", await CreateAsync("without"));
        await UntilAsync(
            "west gets replicas", async () => (await Operator.AlterReplicasAsync("without", [West], [1])).Failure,
            static failure => failure is null);
        Assert.Equal("east west", await CreateAsync("with"));

        async Task<string> CreateAsync(string name)
        {
            await UntilAsync("the keyspace is created", () => client.CreateKeyspaceAsync(name, 1), static result => result is Applied);
            var created = await UntilAsync(
                "it is listed", async () => (await client.ListKeyspacesAsync())?.FirstOrDefault(one => one.Name == name),
                static found => found is not null);
            return string.Join(' ', created!.Datacenters);
        }
    }

    [Fact]
    public async Task A_datacenter_with_another_key_is_not_added()
    {
        west = await StartWestAsync(new('x', 32));
        await UntilAsync(
            "the key is the problem",
            async () => (await AddAsync()).Failure,
            static failure => failure is Rejected { Detail: var detail }
                && detail.Contains("did not prove that they have the same MultiDc:SiloKey", StringComparison.Ordinal));
        Assert.False(HasWest());
    }

    // A silo that would list itself does so in the step in which it reads the ring.
    private async Task AssertWestStaysOutAsync(string keyspace)
    {
        await UntilAsync(
            "a keyspace is created in east", () => ClientOf(east).CreateKeyspaceAsync(keyspace, 1), static result => result is Applied);
        var seen = await UntilAsync(
            "west sees the last change",
            () => west!.Services.GetRequiredService<IGrainFactory>().GetGrain<IRingGrain>("west").GetSnapshotAsync(default),
            ring => ring?.TryGetKeyspace(keyspace, out _) == true);
        Assert.DoesNotContain(seen!.Members, static member => member.Datacenter == West);
    }

    private static IMultiDcClient ClientOf(IHost silo) => silo.Services.GetRequiredService<IMultiDcClient>();

    private ServiceProvider ConnectToEast() => new ServiceCollection().AddLogging()
        .AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            (options.ClusterId, options.Datacenter, options.DefaultTimeout) = (SystemName, "east", MultiDcTestCluster.Patience);
            options.Datacenters.Add(new()
            {
                Name = "east", Gateways = { EastGateway }, OrleansClusterId = "east", OrleansServiceId = SystemName,
            });
        }).BuildServiceProvider();

    private Task<OperatorReply> AddAsync() => Operator.AddDatacenterAsync("west", [WestGateway], null, null);

    private bool HasWest() => east.Services.GetRequiredService<IDatacenterLinks>().TryGetLink(West, out _);

    private bool ReachesWest() => east.Services.GetRequiredService<IDatacenterLinks>().TryGetLink(West, out var link) && link.IsUp;

    private Task<IHost> StartEastAsync() =>
        StartAsync("east", 0, eastDisk, new('k', 32), static options => options.Datacenters.Add(new() { Name = "east" }));

    private Task<IHost> StartWestAsync(string key) => StartAsync("west", 1, westDisk, key, options =>
    {
        options.Datacenters.Add(new() { Name = "east", Gateways = { EastGateway } });
        options.Datacenters.Add(new() { Name = "west", Gateways = { WestGateway } });
    });

    private async Task<IHost> StartAsync(string datacenter, int number, MemoryDisk disk, string key, Action<MultiDcOptions> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = datacenter });
        log.AddTo(builder.Logging, datacenter);
        builder.UseOrleans(orleans =>
        {
            orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
            orleans.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, siloPort + number));
            orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (datacenter, SystemName));
            orleans.ConfigureEndpoints(IPAddress.Loopback, siloPort + number, gatewayPort + number, listenOnAnyHostAddress: false);
            orleans.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disk));
            orleans.Services.AddSingleton(Basics.Periods.Short);
            orleans.UseMultiDc(options =>
            {
                (options.ClusterId, options.Datacenter, options.SiloKey) = (SystemName, datacenter, key);
                (options.RingRefreshPeriod, options.FoundingDelay) = (TimeSpan.FromMilliseconds(200), TimeSpan.Zero);
                configure(options);
            });
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static async Task StopAsync(IHost? host)
    {
        if (host is not null)
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }

    private async Task<T> UntilAsync<T>(string what, Func<Task<T>> look, Func<T, bool> good)
    {
        try
        {
            return await Poll.UntilAsync(what, look, good, static seen => $"{seen}", MultiDcTestCluster.Patience);
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{exception.Message}\nThe log ends:\n{string.Join('\n', log.Lines.TakeLast(80))}");
        }
    }
}
